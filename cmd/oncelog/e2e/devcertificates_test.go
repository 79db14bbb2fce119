//go:build unix

package e2e

import (
	"errors"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kgo"

	"github.com/oncelog/oncelog/cmd/oncelog/internal/cli"
)

// produceWith writes a record to orders with the named certificate of ca, or with none for "".
func produceWith(t *testing.T, bootstrap string, ca *testAuthority, name string) error {
	t.Helper()
	client, err := kgo.NewClient(kgo.SeedBrokers(strings.Split(bootstrap, ",")...), kgo.DialTLSConfig(ca.client(t, name)),
		kgo.DefaultProduceTopic("orders"), kgo.DisableIdempotentWrite(), kgo.RecordDeliveryTimeout(hangs))
	if err != nil {
		t.Fatal(err)
	}
	defer client.Close()
	return client.ProduceSync(t.Context(), kgo.StringRecord(name)).FirstErr()
}

// startWithCertificates starts dev with a listener that identifies clients by the certificates of ca.
func startWithCertificates(t *testing.T, ca *testAuthority, flags string, settings ...string) banner {
	t.Helper()
	settings = append(settings, "listeners=SSL://:9093", withAuthorizer)
	said, _ := serveHere(t, slices.Concat(strings.Fields("dev --port 0 --topic orders "+flags), ca.settings(), asSettings(settings...))...)
	return bannerIn(t, said)
}

func TestACertificateHasItsOwnPermissionsAlsoWithFaults(t *testing.T) {
	t.Parallel()
	ca := newTestAuthority(t)
	for _, flags := range []string{"", "--faults", "--faults --brokers 3"} {
		for _, test := range []struct{ clientAuth, allowed, denied string }{
			{"required", "broker", "alice"},
			{"requested", "alice", ""},
		} {
			t.Run(flags+" "+test.clientAuth, func(t *testing.T) {
				t.Parallel()
				superUsers := "super.users=User:CN=broker;User:CN=" + test.allowed
				dev := startWithCertificates(t, ca, flags, "ssl.client.auth="+test.clientAuth, superUsers,
					"listener.security.protocol.map=SSL:SSL,CONTROLLER:SSL")
				if err := produceWith(t, dev.Bootstrap, ca, test.allowed); err != nil {
					t.Errorf("%s is refused: %v", test.allowed, err)
				}
				if err := produceWith(t, dev.Bootstrap, ca, test.denied); !errors.Is(err, kerr.TopicAuthorizationFailed) {
					t.Errorf("%q has no permission, but got %v", test.denied, err)
				}
			})
		}
	}
}

func TestADuplicateHasThePermissionsOfItsClient(t *testing.T) {
	t.Parallel()
	ca := newTestAuthority(t)
	dev := startWithCertificates(t, ca, "--faults", "ssl.client.auth=required", "super.users=User:CN=broker")
	admin, err := kgo.NewClient(kgo.SeedBrokers(dev.Bootstrap), kgo.DialTLSConfig(ca.client(t, "broker")))
	if err != nil {
		t.Fatal(err)
	}
	defer admin.Close()
	// She may see the topic, so her client sends a Produce request.
	mayDescribe := kadm.NewACLs().Topics("orders").Allow("User:CN=alice").AllowHosts().Operations(kadm.OpDescribe)
	if _, err := kadm.NewClient(admin).CreateACLs(t.Context(), mayDescribe.ResourcePatternType(kadm.ACLPatternLiteral)); err != nil {
		t.Fatal(err)
	}
	wantExit(t, cli.ExitOK, "", "fault", "add", "duplicate api=Produce", "-b", dev.Console)
	if err := produceWith(t, dev.Bootstrap, ca, "alice"); !errors.Is(err, kerr.TopicAuthorizationFailed) {
		t.Fatalf("alice may not write, but got %v", err)
	}
	hits := ""
	for began := time.Now(); !strings.Contains(hits, "sent again") && time.Since(began) < hangs; {
		_, hits, _ = execute(t, "", "fault", "hits", "-b", dev.Console)
	}
	if _, again, _ := strings.Cut(hits, "sent again"); !strings.Contains(again, "TOPIC_AUTHORIZATION_FAILED") {
		t.Errorf("the duplicate was not refused:\n%s", hits)
	}
}
