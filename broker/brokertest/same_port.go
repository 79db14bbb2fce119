package brokertest

import (
	"cmp"
	"maps"
	"reflect"
	"sync"
	"testing"

	"github.com/oncelog/oncelog/internal/freeport"
	"github.com/oncelog/oncelog/internal/oserr"
	"github.com/oncelog/oncelog/log/vfs"
)

// A dataDir identifies a single broker across restarts.
type dataDir struct {
	fs   vfs.FS
	path string
}

// reservedAddresses maps the dataDir of a broker with Options.TCP to its address, until the test that first started it ends.
var reservedAddresses sync.Map

// openForTest is like Open, but a broker with Options.TCP gets a port that stays reserved until the test ends. A later
// broker with the same data gets the same port, so that its clients can return.
func openForTest(t testing.TB, options Options) (s *Server, err error) {
	t.Helper()
	if !options.TCP || options.Properties["listeners"] != "" {
		return Open(t.Context(), options)
	}
	options.FS = cmp.Or[vfs.FS](options.FS, vfs.NewMem())
	data := dataDir{options.FS, options.Properties["log.dirs"]}
	if !reflect.ValueOf(data).Comparable() { // such a file system cannot be recognized again
		return Open(t.Context(), options)
	}
	if address, ok := reservedAddresses.Load(data); ok {
		if s, err = Open(t.Context(), listeningOn(address.(string), options)); !oserr.IsAddressInUse(err) {
			return s, err
		}
		t.Logf("note: the broker takes another port, so its earlier clients cannot return: %v", err)
	}
	var ports freeport.Reservation
	t.Cleanup(func() {
		reservedAddresses.Delete(data)
		ports.Release()
	})
	err = ports.Retry(t.Context(), func() error {
		address, err := ports.Address()
		if err == nil {
			reservedAddresses.Store(data, address)
			s, err = Open(t.Context(), listeningOn(address, options))
		}
		return err
	})
	return s, err
}

// listeningOn returns a copy of options with one listener, at address.
func listeningOn(address string, options Options) Options {
	own := map[string]string{"listeners": "PLAINTEXT://" + address}
	maps.Copy(own, options.Properties)
	options.Properties = own
	return options
}
