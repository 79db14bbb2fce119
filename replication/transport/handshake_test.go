package transport

import (
	"bytes"
	"context"
	"crypto/hmac"
	"crypto/sha256"
	"io"
	"log/slog"
	"net"
	"strings"
	"sync"
	"testing"
	"testing/synctest"
	"time"

	"github.com/oncelog/oncelog/protocol/memnet"
)

func secret(c *Config) { c.Secret = []byte("secret") }

func TestStrangersAreRefused(t *testing.T) {
	for _, c := range []struct {
		name   string
		change func(*Config)
		want   string
	}{
		{"another cluster without a secret", func(c *Config) { c.ClusterID = "other" }, `of cluster "other"`},
		{"another cluster", func(c *Config) { secret(c); c.ClusterID = "other" }, "cluster.id, must be the same"},
		{"no secret", func(*Config) {}, "its log says why"},
		{"a secret where there is none", secret, "shared secret"},
		{"another secret", func(c *Config) { c.Secret = []byte("guess") }, "shared secret"},
		{"the same node id", func(c *Config) { secret(c); c.NodeID = 2 }, "node.id must differ"},
	} {
		t.Run(c.name, func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				network, with := memnet.New(), secret
				if strings.Contains(c.name, "without") || strings.Contains(c.name, "where") {
					with = nil
				}
				one, two := start(t, network, 1, c.change), start(t, network, 2, with)
				if _, _, err := one.connect(t.Context(), two.address, 2, control); err == nil || !strings.Contains(err.Error(), c.want) {
					t.Errorf("greeting = %v, want %q in it", err, c.want)
				}
			})
		})
	}
}

// A dialer that has not proved that it knows the secret gets nothing that depends on the secret, and learns nothing
// about the cluster. Wrong proofs are logged and rejected after a delay.
func TestDialerWithoutTheSecretLearnsNothing(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		var lines logLines
		network := memnet.New()
		one := start(t, network, 1, func(c *Config) { secret(c); c.Logger = slog.New(slog.NewTextHandler(&lines, nil)) })
		dial := func(version byte) net.Conn {
			c, err := network.Dial(t.Context(), "tcp", one.address)
			if err != nil {
				t.Fatal(err)
			}
			if _, err := c.Write(hello{version: version, from: 1, to: 7, cluster: "guess"}.put(nil)); err != nil {
				t.Fatal(err)
			}
			return c
		}
		if got, err := io.ReadAll(dial(openVersion)); len(got) > 0 {
			t.Errorf("a greeting without a secret was answered: %x, %v", got, err)
		}
		c, began := dial(secretVersion), time.Now()
		response := make([]byte, 1+nonceSize)
		if _, err := io.ReadFull(c, response); err != nil || response[0] != 0 {
			t.Fatalf("%x, %v", response, err)
		}
		if _, err := c.Write(make([]byte, proofSize)); err != nil {
			t.Fatal(err)
		}
		refusal, err := io.ReadAll(c)
		if want := putText([]byte{1}, errProof.Error()); !bytes.Equal(refusal, want) {
			t.Errorf("after the nonce came %q, %v, want %q", refusal, err, want)
		}
		if took := time.Since(began); took < wrongProofDelay {
			t.Errorf("a guess was answered after %v, want %v", took, wrongProofDelay)
		}
		synctest.Wait() // the node logs a rejection after sending it
		got := lines.String()
		if strings.Count(got, "level=WARN") != 2 || !strings.Contains(got, "no shared secret") || !strings.Contains(got, "remote=") {
			t.Errorf("the log has %s", got)
		}
	})
}

// An impostor that listens at a node's address is rejected, and the proof that the dialer sends it is signed with the
// slowly derived key, not the raw secret, so each guess at the secret costs 10,000 iterations.
func TestProofIsSlowToGuess(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		network := memnet.New()
		one := start(t, network, 1, secret)
		impostor, err := network.Host(hostOf(2)).Listen("tcp", "127.0.0.1:7002")
		if err != nil {
			t.Fatal(err)
		}
		defer impostor.Close()
		go func() {
			_, _, err := one.connect(t.Context(), "127.0.0.1:7002", 2, control)
			if err == nil {
				t.Error("a node without the secret was believed")
			}
		}()
		c, err := impostor.Accept()
		if err != nil {
			t.Fatal(err)
		}
		defer c.Close()
		h, err := readHello(newReader(c))
		if err != nil {
			t.Fatal(err)
		}
		nonce, proof := make([]byte, nonceSize), make([]byte, proofSize)
		if _, err := c.Write(append([]byte{0}, nonce...)); err != nil {
			t.Fatal(err)
		}
		if _, err := io.ReadFull(c, proof); err != nil {
			t.Fatal(err)
		}
		if _, err := c.Write(make([]byte, 1+proofSize)); err != nil {
			t.Fatal(err)
		}
		signed := func(key []byte) []byte {
			mac := hmac.New(sha256.New, key)
			mac.Write(append(append([]byte("dial"), h.put(nil)...), nonce...))
			return mac.Sum(nil)
		}
		if bytes.Equal(proof, signed([]byte("secret"))) || !bytes.Equal(proof, signed(one.key)) || keyIterations < 4096 {
			t.Errorf("the proof is not one with the slow key")
		}
	})
}

// Connections that send nothing do not prevent a node from connecting.
func TestIdleConnectionsDoNotKeepNodesOut(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		network := memnet.New()
		one, two := start(t, network, 1, secret), start(t, network, 2, secret)
		for range 2 * maxHandshakes {
			c, err := network.Dial(t.Context(), "tcp", one.address)
			if err != nil {
				t.Fatal(err)
			}
			defer c.Close()
		}
		synctest.Wait()
		c, _, err := two.connect(t.Context(), one.address, 1, control)
		if err != nil {
			t.Fatal(err)
		}
		if err := c.Close(); err != nil {
			t.Error(err)
		}
	})
}

// Mesh.Readmit returns within its own time limit when the Admit callback hangs, so a peer that does not respond cannot
// block the checks of the others.
func TestReadmitIsLimited(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		network, began := memnet.New(), make(chan struct{})
		one := start(t, network, 1, func(c *Config) {
			c.Admit = func(ctx context.Context, _ int32, _ net.Conn) error {
				select {
				case <-began:
					<-ctx.Done()
					return ctx.Err()
				default:
					return nil
				}
			}
		})
		two := start(t, network, 2, nil)
		join(t, one, two)
		close(began)
		ctx, cancel := context.WithTimeout(t.Context(), time.Minute)
		defer cancel()
		if one.Readmit(ctx); ctx.Err() != nil {
			t.Error("the check of a connection had no limit")
		}
	})
}

// logLines collects the log output of running nodes.
type logLines struct {
	mu   sync.Mutex
	text bytes.Buffer
}

func (l *logLines) Write(p []byte) (int, error) {
	l.mu.Lock()
	defer l.mu.Unlock()
	return l.text.Write(p)
}

func (l *logLines) String() string {
	l.mu.Lock()
	defer l.mu.Unlock()
	return l.text.String()
}
