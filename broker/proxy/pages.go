package proxy

import (
	"net"

	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/oncelog/oncelog/internal/pagelookup"
	"github.com/oncelog/oncelog/protocol"
)

// findsPage reports whether r is the ApiVersions request with which an oncelog command looks up the address of the
// broker's web page. Fault rules must not apply to it, because the command may be the one that removes them.
func findsPage(r protocol.Request) bool {
	return r.Key == keyApiVersions && r.ClientName() == pagelookup.ClientID
}

// rewritePages adds the broker's host to the web page addresses in an ApiVersions response, because the client knows
// only the proxy's host. For a command that looks up the page, it also adds the proxy's control port.
func (s *session) rewritePages(r protocol.Request, response *kmsg.ApiVersionsResponse) error {
	listed, found, err := pagelookup.OfBroker.Read(response)
	if err != nil {
		return err
	}
	if upstream, ok := s.upstream.RemoteAddr().(*net.TCPAddr); ok && found {
		for i := range listed {
			if listed[i].Host == "" {
				listed[i].Host = upstream.IP.String()
			}
		}
		if err := pagelookup.OfBroker.Write(response, listed); err != nil {
			return err
		}
	}
	if control := s.p.control.Get(); len(control) > 0 && findsPage(r) {
		return pagelookup.OfProxy.Write(response, control)
	}
	return nil
}
