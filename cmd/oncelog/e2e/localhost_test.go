package e2e

import (
	"net"
	"strings"
	"testing"

	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/kmsg"
)

// Whether a program resolves localhost to ::1 or 127.0.0.1, it reaches the HTTP port and every broker of oncelog dev
// there, and the metadata names the brokers by the same address.
func TestDevListensOnBothLoopbackAddresses(t *testing.T) {
	t.Parallel()
	hosts := []string{"127.0.0.1", "::1"}
	if l, err := net.Listen("tcp", "[::1]:0"); err != nil {
		hosts = hosts[:1]
	} else if err := l.Close(); err != nil {
		t.Fatal(err)
	}
	for name, args := range map[string][]string{
		"one":       nil,
		"three":     {"--brokers", "3"},
		"processes": {"--brokers", "3", "--processes"},
		"faults":    {"--faults"},
	} {
		t.Run(name, func(t *testing.T) {
			p := start(t, append([]string{"dev", "--port", "0", "--console-port", "0"}, args...)...)
			first, _, _ := strings.Cut(p.Bootstrap, ",")
			for _, host := range hosts {
				at := func(address string) string {
					_, port, err := net.SplitHostPort(address)
					if err != nil {
						t.Fatal(err)
					}
					return net.JoinHostPort(host, port)
				}
				client, err := kgo.NewClient(kgo.SeedBrokers(at(first)))
				if err != nil {
					t.Fatal(err)
				}
				defer client.Close()
				brokers, err := kadm.NewClient(client).ListBrokers(t.Context())
				if err != nil || len(brokers) != strings.Count(p.Bootstrap, ",")+1 {
					t.Fatalf("%s names the brokers %v, %v", at(first), brokers, err)
				}
				for _, b := range brokers {
					if b.Host != host {
						t.Errorf("a client of %s is told %s:%d", at(first), b.Host, b.Port)
					}
					if _, err := client.Broker(int(b.NodeID)).Request(t.Context(), kmsg.NewPtrApiVersionsRequest()); err != nil {
						t.Errorf("broker %d at %s:%d: %v", b.NodeID, b.Host, b.Port, err)
					}
				}
				healthy(t, "http://"+at(strings.TrimPrefix(p.HTTP, "http://")))
			}
		})
	}
}
