package brokertest

import (
	"context"
	"fmt"
	"net"
	"os"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/oncelog/oncelog/internal/traffic"
	"github.com/oncelog/oncelog/protocol"
	"github.com/oncelog/oncelog/testkit/await"
)

// unreadTime bounds the check for unread records at the end of a test.
const unreadTime = 2 * time.Second

// notesTo returns a function that writes a note to the log of t. Without -v, go test drops the log of a passing test, so
// the note also goes to standard error, which go test shows unless it is given a list of packages.
func notesTo(t testing.TB) func(text string) {
	return func(text string) {
		t.Log("note: " + text)
		if !testing.Verbose() {
			fmt.Fprintf(os.Stderr, "oncelog: note: %s: %s\n", t.Name(), text)
		}
	}
}

// noteUnread gives a note for each topic that has grown since the last read or wait. It does nothing if s is nil or closed.
func (s *Server) noteUnread() error {
	if s == nil || s.closed.Load() || len(s.faults.reads.Topics()) == 0 && !s.faults.steps.HasWaited() {
		return nil
	}
	if h := s.faults.harness.Load(); h != nil && h.HasReported(time.Time{}) { // that round has ended before its check
		return nil
	}
	ctx, cancel := context.WithTimeout(context.Background(), unreadTime)
	defer cancel()
	return s.await(func(c *await.Cluster) error {
		for _, topic := range append(c.Reads.Topics(), "") {
			c.NoteUnread(ctx, topic)
		}
		return nil
	})
}

// seeRequest records the progress in a request on c that bypasses the proxy. head is the start of the request.
func (f *faults) seeRequest(c net.Conn, head []byte) {
	request, body, err := protocol.ParseRequest(head)
	if _, own := f.own.Load(c.RemoteAddr().String()); own || err != nil {
		return
	}
	api := kmsg.Key(request.Key)
	var message kmsg.Request
	if traffic.MayBeProgress(api) {
		message = api.Request()
		message.SetVersion(request.Version)
		if protocol.Decode(message, body) != nil { // invalid, or longer than maxHead
			return
		}
	}
	traffic.Of(&f.rules).Progress.See(api, message)
	if commit, ok := message.(*kmsg.OffsetCommitRequest); ok {
		_, confirm := traffic.Of(&f.rules).Offsets.BeginCommit(request.ClientName(), commit)
		confirm() // without a rule, it most likely succeeds
	}
}

// progress returns a number that grows when a client writes or commits progress.
func (f *faults) progress() int64 {
	return traffic.Of(&f.rules).Progress.Steps()
}

// noteKill gives a note if the last kill by the test itself has met no work of a client.
func (f *faults) noteKill() {
	switch s := f.killed.Swap(nil); {
	case s == nil:
	case plaintextPort(s.properties) == "": // only a tap sees the requests of clients
	case !f.used.Load():
		s.note("killing a broker has tested nothing: no client has ever connected to this cluster. Check that the service uses its addresses")
	case f.progress() == f.atKill.Load():
		s.note("killing a broker may have tested nothing: " + traffic.NoProgress)
	}
}
