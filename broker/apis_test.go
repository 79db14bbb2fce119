package broker

import (
	"context"
	"errors"
	"flag"
	"maps"
	"net"
	"os"
	"strings"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/oncelog/oncelog/broker/internal/sweep"
	"github.com/oncelog/oncelog/log/vfs"
	"github.com/oncelog/oncelog/protocol"
	"github.com/oncelog/oncelog/protocol/memnet"
)

var golden = flag.Bool("golden", false, "rewrite the golden files")

// open starts a broker on an in-memory disk and network, with the given settings and one partition for the offsets and
// transaction topics. The broker is closed when the test ends.
func open(t testing.TB, static map[string]string) (*core, *memnet.Network) {
	t.Helper()
	return openOn(t, vfs.NewMem(), static)
}

// openOn starts a broker on disk and a new in-memory network, with the given settings and one partition for the offsets
// and transaction topics. The broker is closed when the test ends.
func openOn(t testing.TB, disk vfs.FS, static map[string]string) (*core, *memnet.Network) {
	t.Helper()
	network := memnet.New()
	all := map[string]string{"offsets.topic.num.partitions": "1", "transaction.state.log.num.partitions": "1", "group.initial.rebalance.delay.ms": "0"}
	maps.Copy(all, static)
	b, err := openCore(t.Context(), Config{Properties: all, FS: disk, Listen: network.Listen, Dial: network.Dial})
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() {
		ctx, cancel := context.WithTimeout(context.Background(), 10*time.Second)
		defer cancel()
		if err := b.Close(ctx); err != nil {
			t.Error(err)
		}
	})
	return b, network
}

// connected returns ctx with a fake connection attached, as request handlers expect.
func connected(ctx context.Context) context.Context {
	return protocol.WithConn(ctx, &protocol.Conn{
		ID: 1, Listener: "PLAINTEXT", Local: &net.TCPAddr{IP: net.IPv4(127, 0, 0, 1), Port: 9092}, Remote: &net.TCPAddr{IP: net.IPv4(127, 0, 0, 1), Port: 40000}, Host: "/127.0.0.1",
	})
}

// Every advertised version of every API gets a complete response without trailing bytes, except Produce below v3, which
// closes the connection. The next higher version closes it too, or gets UNSUPPORTED_VERSION for ApiVersions.
func TestEveryVersionIsAnswered(t *testing.T) {
	b, _ := open(t, nil)
	ctx := connected(t.Context())
	for _, c := range sweep.Cases(b.table, nil) {
		reply, err := b.table.Serve(ctx, c.Frame, nil)
		if c.Key == int16(kmsg.Produce) && c.Version < 3 {
			if !errors.Is(err, protocol.ErrClose) {
				t.Errorf("%v: %v, want a closed connection (KAFKA-18659)", c, err)
			}
			continue
		}
		if err != nil {
			t.Errorf("%v: %v", c, err)
			continue
		}
		if _, err := c.Check(reply); err != nil {
			t.Errorf("%v: %v", c, err)
		}
	}
	for _, c := range sweep.Beyond(b.table) {
		reply, err := b.table.Serve(ctx, c.Frame, nil)
		if c.Key == int16(kmsg.ApiVersions) {
			if err != nil {
				t.Errorf("%v: %v", c, err)
			} else if err := c.CheckUnsupported(reply); err != nil {
				t.Errorf("%v: %v", c, err)
			}
			continue
		}
		if !errors.Is(err, protocol.ErrClose) {
			t.Errorf("%v, one beyond: %v, want a closed connection", c, err)
		}
	}
}

// The table in docs/reference/apis.md lists exactly the APIs and versions that the broker serves. -golden rewrites it.
func TestAPIPage(t *testing.T) {
	b, _ := open(t, nil)
	const name = "../docs/reference/apis.md"
	have, err := os.ReadFile(name)
	if err != nil {
		t.Fatal(err)
	}
	const tableHead = "| key | API | versions | flexible from |\n"
	text, _, _ := strings.Cut(string(have), tableHead)
	page := text + protocol.Markdown(b.table)
	if *golden {
		if err := os.WriteFile(name, []byte(page), 0o644); err != nil {
			t.Fatal(err)
		}
	} else if string(have) != page {
		t.Errorf("%s is not what the table says; run make golden", name)
	}
}
