package cli

import (
	"io"
	"sync/atomic"

	"github.com/twmb/franz-go/pkg/kgo"

	"github.com/oncelog/oncelog/cmd/oncelog/internal/clients"
)

// An App holds the state that all commands share: the standard streams, the output format and the client flags.
type App struct {
	In       io.Reader
	Out, Err io.Writer
	Args     []string // the command line
	Format   string
	Client   ClientFlags
	Requests clients.Requests // of the clients that Dial has returned

	reached   atomic.Pointer[[]kgo.Opt] // the options with which Dial has reached a broker
	dials     dialWatcher
	responses responseWatcher
	responded atomic.Bool // see BrokerResponded
	// triedBrokers is set if the command connects to Client.Brokers, which otherwise holds only the default of -b.
	triedBrokers atomic.Bool
}
