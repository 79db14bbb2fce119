package brokertest_test

import (
	"testing"
	"testing/synctest"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/oncelog/oncelog/broker/brokertest"
)

func TestApiVersionsTakesTheClusterAndTheNodeOnlyTogether(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		c := brokertest.StartCluster(t, 1, brokertest.Options{})
		own := new(c.Servers[0].ClusterID())
		for name, step := range map[string]struct {
			cluster *string
			node    int32
			want    error
		}{
			"neither":              {nil, -1, nil},
			"both":                 {own, 1, nil},
			"only the cluster":     {own, -1, kerr.InvalidRequest},
			"only another cluster": {new("other"), -1, kerr.InvalidRequest},
			"only the node":        {nil, 1, kerr.InvalidRequest},
			"only another node":    {nil, 2, kerr.InvalidRequest},
			"only a negative node": {nil, -2, kerr.InvalidRequest},
			"another cluster":      {new("other"), 1, kerr.RebootstrapRequired},
			"another node":         {own, 2, kerr.RebootstrapRequired},
		} {
			request := &kmsg.ApiVersionsRequest{
				ClientSoftwareName: "test", ClientSoftwareVersion: "1", ClusterID: step.cluster, NodeID: step.node,
			}
			response, err := request.RequestWith(t.Context(), clusterClient(t, c).SeedBrokers()[0])
			if err == nil {
				err = kerr.ErrorForCode(response.ErrorCode)
			}
			if err != step.want {
				t.Errorf("%s: %v, want %v", name, err, step.want)
			}
		}
	})
}
