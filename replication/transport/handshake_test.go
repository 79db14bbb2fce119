package transport

import (
	"bytes"
	"context"
	"crypto/hmac"
	"crypto/sha256"
	"errors"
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
				if _, _, _, err := one.connect(t.Context(), two.address, 2, control); err == nil || !strings.Contains(err.Error(), c.want) {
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
		earlier := dial(openVersion)
		if got, err := io.ReadAll(earlier); len(got) > 0 {
			t.Errorf("the greeting of an earlier release was answered: %x, %v", got, err)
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
			_, _, _, err := one.connect(t.Context(), "127.0.0.1:7002", 2, control)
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

// An earlierNode uses the handshake of releases up to 2a4c054.
type earlierNode struct {
	*node
	listener net.Listener
}

func startEarlier(t *testing.T, network *memnet.Network, id int32) earlierNode {
	t.Helper()
	n := earlierNode{}
	n.node = start(t, network, id, func(c *Config) {
		secret(c)
		n.listener, c.Listener = c.Listener, nil
	})
	context.AfterFunc(n.ctx, func() { _ = n.listener.Close() })
	n.tasks.Go(func() {
		for {
			raw, err := n.listener.Accept()
			if err != nil {
				return
			}
			n.tasks.Go(func() { n.serveEarlier(raw) })
		}
	})
	return n
}

func (n earlierNode) serveEarlier(raw net.Conn) {
	defer context.AfterFunc(n.ctx, func() { _ = raw.Close() })()
	defer raw.Close()
	r := newReader(raw)
	h, err := readHello(r)
	if err != nil || h.version != openVersion {
		return
	}
	nonce, proof := make([]byte, nonceSize), make([]byte, proofSize)
	if _, err := raw.Write(append(append([]byte{0}, nonce...), n.proof("accept", h, nonce)...)); err != nil {
		return
	}
	if _, err := io.ReadFull(r, proof); err != nil || !hmac.Equal(proof, n.proof("dial", h, nonce)) {
		return
	}
	if _, err := raw.Write([]byte{0}); err == nil {
		_ = n.readRequests(h, newConn(raw, r, h.class))
	}
}

// dials performs the handshake of an earlier release with other and reports whether it was accepted. It fails the test
// on an explicit refusal, which would make such a release give up.
func (n earlierNode) dials(t *testing.T, other *node) bool {
	t.Helper()
	c, _, err := n.greet(t.Context(), other.address, other.NodeID(), control, openVersion)
	if err == nil {
		return c.Close() == nil
	}
	if errors.Is(err, ErrRefused) {
		t.Errorf("the node of an earlier release was told to give up: %v", err)
	}
	return false
}

// A node accepts the handshake of an earlier release only from a peer whose own listener shows that it runs that
// release, and never after that peer's upgrade.
func TestUpgradeFromTheEarlierGreeting(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		var lines logLines
		network := memnet.New()
		one := start(t, network, 1, func(c *Config) { secret(c); c.Logger = slog.New(slog.NewTextHandler(&lines, nil)) })
		two := startEarlier(t, network, 2)
		if two.dials(t, one) {
			t.Error("the earlier greeting was accepted from a node that has not shown its release")
		}
		one.SetPeers(map[int32]string{2: two.address, 3: "127.0.0.1:7003"})
		<-one.Peer(2).Up()
		if !two.dials(t, one) {
			t.Error("a node of an earlier release was not let in")
		}
		if c, err := network.Dial(t.Context(), "tcp", one.address); err != nil {
			t.Fatal(err)
		} else if _, err := c.Write((hello{version: openVersion, from: 2, to: 3, cluster: one.cfg.ClusterID}).put(nil)); err != nil {
			t.Fatal(err)
		} else if response, err := io.ReadAll(c); err != nil || len(response) == 0 || response[0] != 1 {
			t.Errorf("the greeting for another node was answered with %x, %v: whoever relays it could stand in for that node", response, err)
		}
		three := startEarlier(t, network, 4)
		if three.dials(t, one) {
			t.Error("the earlier greeting was accepted from another node")
		}
		if got, err := two.CallAddress(t.Context(), one.address, []byte("visit")); string(got) != "2 says visit" {
			t.Errorf("visit = %q, %v", got, err)
		}
		if err := two.Close(); err != nil {
			t.Fatal(err)
		}
		synctest.Wait() // until node 1 has seen both connections end, or join could take them for the new ones
		upgraded := start(t, network, 2, secret)
		join(t, one, upgraded)
		if two.dials(t, one) {
			t.Error("the earlier greeting was accepted after the upgrade")
		}
		synctest.Wait() // the node logs an upgrade after it has connected
		if got := lines.String(); !strings.Contains(got, "a broker runs an earlier release") || !strings.Contains(got, "a broker was upgraded") {
			t.Errorf("the log has %s", got)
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
		c, _, _, err := two.connect(t.Context(), one.address, 1, control)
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
