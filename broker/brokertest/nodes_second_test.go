package brokertest_test

import (
	"context"
	"crypto/x509/pkix"
	"errors"
	"fmt"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"github.com/oncelog/oncelog/broker"
	"github.com/oncelog/oncelog/broker/brokertest"
	"github.com/oncelog/oncelog/replication/transport"
)

const (
	controllerLogin = "listener.name.controller.plain.sasl.jaas.config"
	nodeLogin       = `org.apache.kafka.common.security.plain.PlainLoginModule required username="node" password="node-secret";`
)

// passwordAndTLS configures a password on the controller listener, and TLS on the inter-broker listener.
var passwordAndTLS = map[string]string{
	"listener.security.protocol.map": "SASL_PLAINTEXT:SASL_PLAINTEXT,CL:SSL,CONTROLLER:SASL_PLAINTEXT", "inter.broker.listener.name": "CL",
	"sasl.mechanism.controller.protocol": "PLAIN", controllerLogin: nodeLogin, "authorizer.class.name": "",
}

// restart stops broker node if it runs, and starts it on the same disk with the additional settings in more.
func (g *guardedCluster) restart(t *testing.T, node int, more map[string]string) (err error) {
	t.Helper()
	if s := g.servers[node-1]; s != nil {
		if err := s.Stop(); err != nil {
			t.Fatal(err)
		}
	}
	ctx, cancel := context.WithTimeout(t.Context(), time.Minute)
	defer cancel()
	voters := map[string]string{"controller.quorum.voters": "1@127.0.0.1:9190,2@127.0.0.1:9191,3@127.0.0.1:9192"}
	g.servers[node-1], err = brokertest.Open(ctx, brokertest.Options{
		FS: g.disks[node-1], Network: g.network, Logger: g.log.logger(),
		Properties: merge(g.nodeSettings(node, fmt.Sprint("broker", node)), more, voters),
	})
	return err
}

// If the controller listener has a password and the inter-broker listener has TLS, a peer without
// the password is rejected, and no broker starts without it.
func TestClusterRequiresBothListeners(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		g := newGuardedCluster(t)
		g.withoutRequirements(t)
		if err := g.start(t.Context(), "", passwordAndTLS); err != nil {
			t.Fatal(err)
		}
		defer g.stop()
		for _, name := range []string{"", "alice"} {
			for _, as := range []int32{3, 9} {
				err := g.visit(t, as, "guarded", g.ca.client(pkix.Name{CommonName: name}))
				if err == nil || !strings.Contains(err.Error(), controllerLogin) {
					t.Errorf("the certificate %q as node %d: %v", name, as, err)
				}
			}
		}
		err := g.restart(t, 3, merge(passwordAndTLS, map[string]string{controllerLogin: ""}))
		if !errors.Is(err, broker.ErrConfig) || !strings.Contains(err.Error(), controllerLogin) {
			t.Errorf("a broker without the password: %v", err)
		}
	})
}

// If the controller listener and the inter-broker listener trust different CAs, a broker starts only if its controller
// certificate is from the controller listener's CA, although the connection itself uses the other listener's
// certificates.
func TestBrokersShowTheCertificatesOfBothListeners(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		g := newGuardedCluster(t)
		of := func(authority ca) map[string]string {
			settings := map[string]string{
				"listener.security.protocol.map": "SASL_PLAINTEXT:SASL_PLAINTEXT,CL:SASL_SSL,CONTROLLER:SSL", "inter.broker.listener.name": "CL",
				"sasl.mechanism.inter.broker.protocol": "PLAIN", "listener.name.cl.plain.sasl.jaas.config": nodeLogin,
				"listener.name.controller.ssl.client.auth": "required", "super.users": "User:node;User:CN=broker",
			}
			for name, value := range authority.server(year) {
				settings["listener.name.controller."+name] = value
			}
			return settings
		}
		settings := of(newCA(t))
		if err := g.start(t.Context(), settings["super.users"], settings); err != nil {
			t.Fatal(err)
		}
		defer g.stop()
		if err := g.restart(t, 3, of(g.ca)); err == nil || !strings.Contains(err.Error(), "unknown authority") {
			t.Errorf("a broker with a certificate of the other listener's CA: %v", err)
		}
		if err := g.restart(t, 3, settings); err != nil {
			t.Error(err)
		}
	})
}

// A new broker that requires the controller listener's password in addition to TLS does not join a cluster that uses
// only TLS: it sends nothing to a peer that cannot prove that it knows the password.
func TestNewBrokerDoesNotFallBackToOneListener(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		g := newGuardedCluster(t)
		onlyTLS := merge(passwordAndTLS, map[string]string{
			"listener.security.protocol.map": "SASL_PLAINTEXT:SASL_PLAINTEXT,CL:SSL,CONTROLLER:PLAINTEXT",
		})
		if err := g.start(t.Context(), "", onlyTLS); err != nil {
			t.Fatal(err)
		}
		defer g.stop()
		ctx, cancel := context.WithTimeout(t.Context(), 30*time.Second)
		defer cancel()
		joins := map[string]string{"controller.quorum.bootstrap.servers": "127.0.0.1:9190"}
		settings := merge(g.nodeSettings(4, "broker4"), passwordAndTLS, joins)
		s, err := brokertest.Open(ctx, brokertest.Options{Network: g.network, Properties: settings})
		if err == nil {
			t.Errorf("it has joined; stopped: %v", s.Stop())
		}
		if lines := g.log.take(); !strings.Contains(lines, "which this broker does not require") || strings.Contains(lines, "peer=4") {
			t.Errorf("the log has %q", lines)
		}
	})
}

func TestWarningWhereAnonymousIsASuperUser(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		g := newGuardedCluster(t)
		if err := g.start(t.Context(), superNodes+";User:ANONYMOUS", nil); err != nil {
			t.Fatal(err)
		}
		defer g.stop()
		if lines := g.log.take(); !strings.Contains(lines, "can join the cluster as a broker") {
			t.Errorf("the log has %q", lines)
		}
	})
}

// ownLogin returns settings that give a broker its own user on the controller listener.
func ownLogin(node int) map[string]string {
	return merge(passwordAndTLS, map[string]string{controllerLogin: fmt.Sprintf(
		`org.apache.kafka.common.security.plain.PlainLoginModule required username="k%d" password="p%[1]d";`, node)})
}

func TestNewClusterNamesTheLoginThatDiffers(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		g := newGuardedCluster(t)
		if err := g.start(t.Context(), "", passwordAndTLS); err != nil {
			t.Fatal(err)
		}
		defer g.stop()
		err := g.restart(t, 3, ownLogin(3))
		if err == nil || !strings.Contains(err.Error(), "listener CONTROLLER") || !strings.Contains(err.Error(), controllerLogin) {
			t.Errorf("a broker with another login: %v", err)
		}
	})
}

// A peer with the inter-broker password also needs a certificate for the controller listener, and
// that certificate needs the permission.
func TestPasswordAloneIsNotEnoughWhereCertificatesAreRequired(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		g := newGuardedCluster(t)
		g.withoutRequirements(t)
		settings := map[string]string{
			"listener.security.protocol.map": "SASL_PLAINTEXT:SASL_PLAINTEXT,CL:SASL_SSL,CONTROLLER:SSL", "inter.broker.listener.name": "CL",
			"sasl.mechanism.inter.broker.protocol": "PLAIN", "listener.name.cl.plain.sasl.jaas.config": nodeLogin,
			"listener.name.controller.ssl.client.auth": "required",
		}
		if err := g.start(t.Context(), "User:node;"+superNodes, settings); err != nil {
			t.Fatal(err)
		}
		defer g.stop()
		for name, names := range map[string]string{"": "ssl.keystore", "alice": "super.users", "broker2": ""} {
			mesh := g.connectWith(t, 9, "guarded", g.ca.client(pkix.Name{CommonName: name}), []byte("node\x00node-secret"))
			defer mesh.Close()
			_, err := mesh.CallAddress(t.Context(), "127.0.0.1:9190", []byte{1, 7, '{', '}'})
			if (err == nil) != (names == "") || err != nil && !strings.Contains(err.Error(), names) {
				t.Errorf("the certificate %q: got %v, want %q in the error", name, err, names)
			}
		}
	})
}

func TestSingleBrokerWithoutALoginAdmitsNoOtherBroker(t *testing.T) {
	for _, upgraded := range []bool{false, true} {
		synctest.Test(t, func(t *testing.T) {
			g := newGuardedCluster(t)
			if upgraded {
				g.withoutRequirements(t)
			}
			for _, login := range []string{"", "", nodeLogin} {
				settings := merge(g.nodeSettings(1, "broker1"), passwordAndTLS, map[string]string{
					controllerLogin: login, "controller.quorum.voters": "1@127.0.0.1:9190",
				})
				s, err := brokertest.Open(t.Context(), brokertest.Options{
					FS: g.disks[0], Network: g.network, Logger: g.log.logger(), Properties: settings,
				})
				if err != nil {
					t.Fatalf("upgraded %t: %v", upgraded, err)
				}
				lines := g.log.take()
				if closed := strings.Contains(lines, "admits no other broker") && strings.Contains(lines, controllerLogin); closed != (login == "") {
					t.Errorf("upgraded %t, login %q: the log has %q", upgraded, login, lines)
				}
				if err := g.visit(t, 9, "guarded", g.ca.client(pkix.Name{CommonName: "broker2"})); !errors.Is(err, transport.ErrRefused) {
					t.Errorf("upgraded %t, login %q: a visit without the password: %v", upgraded, login, err)
				}
				if err := s.Stop(); err != nil {
					t.Fatal(err)
				}
				g.log.take()
			}
		})
	}
}
