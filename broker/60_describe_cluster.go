package broker

import (
	"context"
	"math"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/oncelog/oncelog/broker/internal/kafkaerr"
	"github.com/oncelog/oncelog/protocol"
)

// Endpoint types that a client can request (KIP-919).
const (
	brokerEndpoints     = 1
	controllerEndpoints = 2
)

// operationsOmitted is the value for authorized operations that the client did not request.
const operationsOmitted = math.MinInt32

// DescribeCluster: v0-2
//
//   - The response lists the brokers with the addresses that this client can use.
//   - An unresponsive broker is fenced, and is omitted unless the client requests fenced brokers.
//   - Requests for controller endpoints are rejected, as Kafka's brokers do.
//
// Versions: v1 endpoint type (KIP-919); v2 fenced brokers (KIP-1073).
func (b *core) describeCluster(ctx context.Context, req *kmsg.DescribeClusterRequest, resp *kmsg.DescribeClusterResponse) error {
	resp.EndpointType = req.EndpointType
	resp.ClusterAuthorizedOperations = operationsOmitted
	if req.IncludeClusterAuthorizedOperations {
		resp.ClusterAuthorizedOperations = b.permissionsOf(ctx).ClusterOperations()
	}
	if req.Version >= 1 && req.EndpointType != brokerEndpoints {
		code := kerr.UnsupportedEndpointType
		if req.EndpointType == controllerEndpoints {
			code = kerr.MismatchedEndpointType
		}
		return kafkaerr.New(code, "The request was sent to an endpoint of the wrong type: %d, but must be %d for brokers",
			req.EndpointType, brokerEndpoints)
	}
	image := b.image()
	resp.ClusterID = image.ClusterID
	controller := b.controllerID()
	resp.ControllerID = -1
	for _, known := range image.Brokers() {
		fenced := b.member.Fenced(known.ID)
		if fenced && !req.IncludeFencedBrokers {
			continue
		}
		if known.ID == controller {
			resp.ControllerID = controller
		}
		host, port := b.addressFor(ctx, known)
		one := protocol.Append(&resp.Brokers)
		one.NodeID, one.Host, one.Port, one.IsFenced = known.ID, host, port, fenced
		if known.Rack != "" {
			one.Rack = new(known.Rack)
		}
	}
	return nil
}
