package proxy

import (
	"encoding/binary"
	"fmt"
	"net"
	"reflect"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/oncelog/oncelog/protocol"
)

// rewritten maps the API keys whose responses the proxy rewrites to the first such version. These responses contain
// broker addresses or, for ApiVersions, the supported versions.
var rewritten = map[int16]int16{
	0:  10, // Produce: NodeEndpoints (KIP-951)
	1:  16, // Fetch: NodeEndpoints (KIP-951)
	3:  0,  // Metadata
	10: 0,  // FindCoordinator
	18: 0,  // ApiVersions
	60: 0,  // DescribeCluster
	78: 0,  // ShareFetch: NodeEndpoints (KIP-932)
	79: 0,  // ShareAcknowledge: NodeEndpoints (KIP-932)
}

func rewrites(r protocol.Request) bool {
	first, ok := rewritten[r.Key]
	return ok && r.Version >= first
}

// correlation returns the correlation ID at the start of a response.
func correlation(head []byte) int32 { return int32(binary.BigEndian.Uint32(head)) }

// decodeResponse decodes the response to r from frame, which includes its length prefix.
func decodeResponse(r protocol.Request, frame []byte) (kmsg.Response, error) {
	response := kmsg.ResponseForKey(r.Key)
	response.SetVersion(r.Version)
	_, body, err := protocol.ParseResponse(r.Key, r.Version, frame[4:])
	if err != nil {
		return nil, err
	}
	if r.Key == keyApiVersions && len(body) >= 2 && int16(binary.BigEndian.Uint16(body)) == kerr.UnsupportedVersion.Code {
		response.SetVersion(0) // regardless of the request's version (KIP-511)
	}
	return response, protocol.Decode(response, body)
}

// rewrite returns the response frame with broker addresses replaced by the proxy's; in ApiVersions, it limits the
// versions instead. A response that needs no change is returned byte for byte.
func (s *session) rewrite(e *exchange, frame []byte) ([]byte, error) {
	r := e.request
	response, err := decodeResponse(r, frame)
	if err != nil {
		return nil, err
	}
	if versions, ok := response.(*kmsg.ApiVersionsResponse); ok {
		if err := s.rewritePages(r, versions); err != nil {
			return nil, err
		}
	}
	if found, ok := response.(*kmsg.FindCoordinatorResponse); ok && asksForCommits(r) {
		s.p.reportCommits(e.event, found)
	}
	if metadata, ok := response.(*kmsg.MetadataResponse); ok {
		s.p.reportWrites(r, metadata)
	}
	changed, err := s.rewriteAddresses(response)
	if err != nil || !changed {
		return frame, err
	}
	return protocol.AppendResponse(nil, r.CorrelationID, response)
}

// brokerLists are the response fields that list brokers, each with its ID, host and port.
var brokerLists = []string{"Brokers", "Coordinators", "NodeEndpoints"}

func (s *session) rewriteAddresses(response kmsg.Response) (changed bool, err error) {
	switch r := response.(type) {
	case *kmsg.ApiVersionsResponse:
		capVersions(r)
		return true, nil
	case *kmsg.MetadataResponse:
		for _, t := range r.Topics {
			if t.Topic != nil && t.TopicID != [16]byte{} {
				s.p.rememberTopic(t.TopicID, *t.Topic)
			}
		}
	case *kmsg.FindCoordinatorResponse:
		if r.Version < 4 {
			return r.ErrorCode == 0, s.rewriteAddress(r.NodeID, &r.Host, &r.Port)
		}
	case *kmsg.DescribeClusterResponse:
		if r.EndpointType == 2 { // controllers, which speak another protocol to clients (KIP-919)
			return false, nil
		}
	}
	for _, name := range brokerLists {
		list := reflect.ValueOf(response).Elem().FieldByName(name)
		for i := 0; list.IsValid() && i < list.Len(); i++ {
			one := list.Index(i)
			host := one.FieldByName("Host").Addr().Interface().(*string)
			port := one.FieldByName("Port").Addr().Interface().(*int32)
			if err := s.rewriteAddress(int32(one.FieldByName("NodeID").Int()), host, port); err != nil {
				return false, err
			}
			changed = true
		}
	}
	return changed, nil
}

// rewriteAddress replaces the host and port of the broker id with those of the proxy's listener for it. An empty
// address, as in a response that no coordinator is known, stays empty.
func (s *session) rewriteAddress(id int32, host *string, port *int32) error {
	if id < 0 || *host == "" || *port <= 0 || s.relayed {
		return nil
	}
	at, err := s.p.listenForBroker(id, *host, *port)
	if err != nil {
		return err
	}
	advertised := s.p.config.Advertise
	if advertised == "" {
		if advertised, _, err = net.SplitHostPort(s.client.LocalAddr().String()); err != nil {
			return fmt.Errorf("where the client reached the proxy: %w", err)
		}
		advertised = s.p.certifiedHost(id, advertised)
	}
	*host, *port = advertised, at
	return nil
}

// capVersions limits an ApiVersions response to the APIs and versions that the proxy can parse. It keeps SaslHandshake v0,
// which the proxy rejects because the bytes that follow it are not requests: librdkafka 2.6.0 and older send v1, but only
// to a broker that lists v0.
func capVersions(r *kmsg.ApiVersionsResponse) {
	kept := r.ApiKeys[:0]
	for _, k := range r.ApiKeys {
		request := kmsg.RequestForKey(k.ApiKey)
		if request == nil {
			continue
		}
		k.MaxVersion = min(k.MaxVersion, request.MaxVersion())
		if k.MinVersion <= k.MaxVersion {
			kept = append(kept, k)
		}
	}
	r.ApiKeys = kept
}
