//go:build unix

package e2e

import (
	"net"
	"strings"
	"testing"

	"github.com/twmb/franz-go/pkg/kmsg"
)

// The restart of one broker waits for its clients, and the end of oncelog dev does not.
func TestTheEndOfDevWaitsForNoClient(t *testing.T) {
	t.Parallel()
	const waited = "closing the remaining connections of clients"
	for _, kind := range []string{"--faults", "--processes"} {
		t.Run(kind, func(t *testing.T) {
			r := newCluster(t, kind, "-v")
			connectToAll := func() {
				for address := range strings.SplitSeq(r.p.Bootstrap, ",") {
					conn, err := net.Dial("tcp", address)
					if err != nil {
						t.Fatal(err)
					}
					t.Cleanup(func() { _ = conn.Close() }) // the broker has closed it
					awaitAccepted(t, conn)
				}
			}
			connectToAll()
			r.do("restart", "1")
			connectToAll()
			r.stop()
			if n := strings.Count(r.p.errs.String(), waited); n != 1 {
				t.Errorf("%d stops waited for clients, want only the restart:\n%s", n, r.p.errs)
			}
		})
	}
}

// awaitAccepted sends ApiVersions on conn, and waits for the start of the response.
func awaitAccepted(t *testing.T, conn net.Conn) {
	t.Helper()
	_, err := conn.Write(kmsg.NewRequestFormatter().AppendRequest(nil, new(kmsg.ApiVersionsRequest), 1))
	if err == nil {
		_, err = conn.Read(make([]byte, 1))
	}
	if err != nil {
		t.Fatal(err)
	}
}
