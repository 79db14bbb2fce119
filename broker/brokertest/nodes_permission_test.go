package brokertest_test

import (
	"context"
	"crypto/tls"
	"crypto/x509/pkix"
	"fmt"
	"net"
	"os"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"github.com/twmb/franz-go/pkg/kadm"
	"golang.org/x/sync/errgroup"

	"github.com/oncelog/oncelog/broker/brokertest"
	"github.com/oncelog/oncelog/log/vfs"
	"github.com/oncelog/oncelog/protocol/memnet"
	"github.com/oncelog/oncelog/replication/transport"
)

// A guardedCluster has three brokers, each with a certificate of its own, and an authorizer.
type guardedCluster struct {
	ca      ca
	network *memnet.Network
	disks   [3]*vfs.Mem
	log     journal // of all brokers
	servers [3]*brokertest.Server
}

// nodeSettings returns the settings of a broker whose certificate has the given common name.
func (g *guardedCluster) nodeSettings(node int, name string) map[string]string {
	certificate, key, err := g.ca.Issue(pkix.Name{CommonName: name}, year, "127.0.0.1")
	if err != nil {
		g.ca.t.Fatal(err)
	}
	return merge(g.ca.server(year, "127.0.0.1"), map[string]string{
		"node.id": fmt.Sprint(node), "cluster.id": "guarded", "controller.listener.names": "CONTROLLER",
		"listeners":                      fmt.Sprintf("SASL_PLAINTEXT://127.0.0.1:%d,CONTROLLER://127.0.0.1:%d", 9089+node, 9189+node),
		"listener.security.protocol.map": "SASL_PLAINTEXT:SASL_PLAINTEXT,CONTROLLER:SSL", "default.replication.factor": "3",
		"sasl.enabled.mechanisms": "PLAIN", "listener.name.sasl_plaintext.plain.sasl.jaas.config": users,
		"ssl.keystore.certificate.chain": string(certificate), "ssl.keystore.key": string(key),
		"authorizer.class.name": "org.apache.kafka.metadata.authorizer.StandardAuthorizer",
	})
}

// start starts all brokers concurrently, with super as super.users and the additional settings in more.
func (g *guardedCluster) start(ctx context.Context, super string, more map[string]string) error {
	var all errgroup.Group
	for i := range g.servers {
		settings := merge(g.nodeSettings(i+1, fmt.Sprint("broker", i+1)), more, map[string]string{
			"controller.quorum.voters": "1@127.0.0.1:9190,2@127.0.0.1:9191,3@127.0.0.1:9192", "super.users": super,
		})
		all.Go(func() (err error) {
			g.servers[i], err = brokertest.Open(ctx, brokertest.Options{FS: g.disks[i], Network: g.network, Logger: g.log.logger(), Properties: settings})
			return err
		})
	}
	return all.Wait()
}

func (g *guardedCluster) stop() {
	for _, s := range g.servers {
		if s != nil {
			if err := s.Stop(); err != nil {
				g.ca.t.Error(err)
			}
		}
	}
}

func newGuardedCluster(t *testing.T) *guardedCluster {
	g := &guardedCluster{ca: newCA(t), network: memnet.New()}
	for i := range g.disks {
		g.disks[i] = vfs.NewMem()
	}
	return g
}

const superNodes = "User:admin;User:CN=broker1;User:CN=broker2;User:CN=broker3"

// An emptyBroker introduces itself as a broker without metadata, and accepts all others.
type emptyBroker struct{}

func (emptyBroker) Introduce(context.Context, int32) ([]byte, error)    { return []byte("{}"), nil }
func (emptyBroker) Check(context.Context, transport.Introduction) error { return nil }

// connect opens an inter-broker transport that poses as the broker with node id as, of the cluster with id cluster, and
// dials with the given TLS configuration.
func (g *guardedCluster) connect(t *testing.T, as int32, cluster string, config *tls.Config) *transport.Mesh {
	t.Helper()
	return g.connectWith(t, as, cluster, config, nil)
}

// connectWith opens an inter-broker transport that poses as the broker with node id as, of the cluster with id cluster.
// It dials with the given TLS configuration and presents secret, if any, as the brokers' credential.
func (g *guardedCluster) connectWith(t *testing.T, as int32, cluster string, config *tls.Config, secret []byte) *transport.Mesh {
	t.Helper()
	mesh, err := transport.Open(transport.Config{
		NodeID: as, ClusterID: cluster, Address: "127.0.0.1:1", Secret: secret, Introducer: emptyBroker{},
		Receive: func(int32, transport.Group, any) transport.Wait { return nil },
		Call:    func(context.Context, int32, []byte) ([]byte, error) { return nil, nil },
		Dial: func(ctx context.Context, address string) (net.Conn, error) {
			raw, err := g.network.Dial(ctx, "tcp", address)
			if err != nil {
				return nil, err
			}
			c := tls.Client(raw, config)
			return c, c.HandshakeContext(ctx)
		},
	})
	if err != nil {
		t.Fatal(err)
	}
	return mesh
}

// visit sends an inter-broker call to broker 1, posing as the node with id as of the cluster with id cluster, and
// returns the call's error.
func (g *guardedCluster) visit(t *testing.T, as int32, cluster string, config *tls.Config) error {
	t.Helper()
	mesh := g.connect(t, as, cluster, config)
	defer mesh.Close()
	_, err := mesh.CallAddress(t.Context(), "127.0.0.1:9190", []byte{1, 7, '{', '}'})
	return err
}

// refuses asserts that the inter-broker listener rejects peers with a client's certificate, none, or one of another CA.
// The error and the log must identify the peer, and the error must not reveal the cluster id.
func (g *guardedCluster) refuses(t *testing.T) {
	t.Helper()
	alice := g.ca.client(pkix.Name{CommonName: "alice"})
	for name, c := range map[string]struct {
		as     int32
		config *tls.Config
		who    string
	}{
		"a client's certificate":             {9, alice, "User:CN=alice"},
		"a client's certificate as broker 2": {2, alice, "User:CN=alice"},
		"no certificate":                     {9, g.ca.client(pkix.Name{}), "User:ANONYMOUS"},
		"a certificate of another authority": {2, func() *tls.Config {
			c := newCA(t).client(pkix.Name{CommonName: "broker2"})
			c.RootCAs = alice.RootCAs
			return c
		}(), "unknown authority"},
	} {
		g.log.take()
		err := g.visit(t, c.as, "guess", c.config)
		if err == nil || !strings.Contains(err.Error(), c.who) || strings.Contains(err.Error(), "guarded") {
			t.Errorf("%s: %v, want a refusal that names %s and tells nothing of the cluster", name, err, c.who)
		}
		synctest.Wait()
		if lines := g.log.take(); !strings.Contains(lines, c.who) || !strings.Contains(lines, "remote=") {
			t.Errorf("%s: the log has %q", name, lines)
		}
	}
}

// The inter-broker listener accepts only peers with the ClusterAction permission, as Kafka's does, and closes the
// connection of a peer that loses it.
func TestNodesNeedClusterAction(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		g := newGuardedCluster(t)
		if err := g.start(t.Context(), superNodes, nil); err != nil {
			t.Fatal(err)
		}
		defer g.stop()
		g.refuses(t)
		if err := g.visit(t, 9, "guarded", g.ca.client(pkix.Name{CommonName: "broker3"})); err != nil {
			t.Errorf("a broker is refused: %v", err)
		}
		client, err := as("admin", g.servers[0])
		if err != nil {
			t.Fatal(err)
		}
		defer client.Close()
		admin, clusterAction := kadm.NewClient(client), allow("User:CN=alice").Clusters().Operations(kadm.OpClusterAction)
		grant(t, admin, clusterAction)
		mesh := g.connect(t, 9, "guarded", g.ca.client(pkix.Name{CommonName: "alice"}))
		defer mesh.Close()
		mesh.SetPeers(map[int32]string{1: "127.0.0.1:9190"})
		<-mesh.Peer(1).Up()
		revoke(t, admin, clusterAction)
		time.Sleep(time.Second)
		if lines := g.log.take(); !strings.Contains(lines, "the connection of a node was closed") || !strings.Contains(lines, "User:CN=alice") {
			t.Errorf("after a broker has lost the permission, the log has %q", lines)
		}
	})
}

// A new cluster does not form if its brokers lack the ClusterAction permission, and the error names their principal and
// super.users.
func TestNewClusterNeedsThePermission(t *testing.T) {
	for name, c := range map[string]struct {
		settings map[string]string
		who      string
	}{
		"SSL": {nil, "User:CN=broker"},
		"SASL_SSL": {map[string]string{
			"listener.security.protocol.map": "SASL_PLAINTEXT:SASL_PLAINTEXT,CONTROLLER:SASL_SSL", "sasl.mechanism.controller.protocol": "PLAIN",
			"listener.name.controller.plain.sasl.jaas.config": `org.apache.kafka.common.security.plain.PlainLoginModule required username="node" password="node-secret";`,
		}, "User:node"},
	} {
		t.Run(name, func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				g := newGuardedCluster(t)
				defer g.stop()
				ctx, cancel := context.WithTimeout(t.Context(), time.Minute)
				defer cancel()
				if err := g.start(ctx, "User:admin", c.settings); err == nil || !strings.Contains(err.Error(), c.who) || !strings.Contains(err.Error(), "super.users") {
					t.Errorf("error %v", err)
				}
			})
		})
	}
}

// withoutRequirements gives each broker an oncelog.json that lacks the fields about requirements.
func (g *guardedCluster) withoutRequirements(t *testing.T) {
	t.Helper()
	for i, disk := range g.disks {
		if err := disk.MkdirAll("data", 0o700); err != nil {
			t.Fatal(err)
		}
		f, err := disk.OpenFile("data/oncelog.json", os.O_RDWR|os.O_CREATE, 0o600)
		if err != nil {
			t.Fatal(err)
		}
		if _, err := f.WriteAt(fmt.Appendf(nil, `{"version":2,"node.id":%d,"cluster.id":"guarded"}`, i+1), 0); err != nil {
			t.Fatal(err)
		}
	}
}

// All requirements between brokers apply although oncelog.json does not state them. The error names
// the setting to correct, and the cluster starts once it is corrected.
func TestRequirementsApplyToEveryDirectory(t *testing.T) {
	certificateToo := map[string]string{
		"listener.security.protocol.map": "SASL_PLAINTEXT:SASL_PLAINTEXT,CL:SASL_SSL,CONTROLLER:SSL", "inter.broker.listener.name": "CL",
		"sasl.mechanism.inter.broker.protocol": "PLAIN", "listener.name.cl.plain.sasl.jaas.config": nodeLogin,
	}
	for name, c := range map[string]struct {
		settings, mistake map[string]string
		super, names      string
	}{
		"permission":        {nil, nil, "User:admin", "super.users"},
		"second permission": {certificateToo, nil, "User:node", "super.users"},
		"second password":   {passwordAndTLS, map[string]string{controllerLogin: ""}, "", controllerLogin},
	} {
		t.Run(name, func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				g := newGuardedCluster(t)
				g.withoutRequirements(t)
				defer g.stop()
				ctx, cancel := context.WithTimeout(t.Context(), time.Minute)
				defer cancel()
				if err := g.start(ctx, c.super, merge(c.settings, c.mistake)); err == nil || !strings.Contains(err.Error(), c.names) {
					t.Errorf("got %v, want an error that names %s", err, c.names)
				}
				g.stop()
				if err := g.start(t.Context(), "User:node;"+superNodes, c.settings); err != nil {
					t.Errorf("after the correction: %v", err)
				}
			})
		})
	}
}
