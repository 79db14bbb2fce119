package brokertest_test

import (
	"crypto/tls"
	"crypto/x509/pkix"
	"errors"
	"log/slog"
	"strings"
	"sync"
	"testing"
	"testing/synctest"
	"time"

	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/sasl"
	"github.com/twmb/franz-go/pkg/sasl/plain"
	"github.com/twmb/franz-go/pkg/sasl/scram"

	"github.com/oncelog/oncelog/broker/brokertest"
)

// users is a broker's JAAS configuration with the users admin and alice.
const users = `org.apache.kafka.common.security.plain.PlainLoginModule required user_admin="admin-secret" user_alice="alice-secret";`

// A journal collects the warnings that a broker logs.
type journal struct {
	mu    sync.Mutex
	lines strings.Builder
}

func (j *journal) Write(b []byte) (int, error) {
	j.mu.Lock()
	defer j.mu.Unlock()
	return j.lines.Write(b)
}

// take returns the lines logged since the last call.
func (j *journal) take() string {
	j.mu.Lock()
	defer j.mu.Unlock()
	defer j.lines.Reset()
	return j.lines.String()
}

func (j *journal) logger() *slog.Logger {
	return slog.New(slog.NewTextHandler(j, &slog.HandlerOptions{Level: slog.LevelWarn}))
}

func TestClientsLogIn(t *testing.T) {
	for _, protocol := range []string{"SASL_PLAINTEXT", "SASL_SSL"} {
		t.Run(protocol, func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) { testLogins(t, protocol) })
		})
	}
}

func testLogins(t *testing.T, protocol string) {
	authority, log := newCA(t), new(journal)
	s := brokertest.Start(t, brokertest.Options{Logger: log.logger(), Properties: merge(authority.server(year, "127.0.0.1"), map[string]string{
		"listeners": protocol + "://127.0.0.1:9092", "sasl.enabled.mechanisms": "PLAIN,SCRAM-SHA-256,SCRAM-SHA-512",
		"listener.name." + strings.ToLower(protocol) + ".plain.sasl.jaas.config": users,
	})})
	var secure *tls.Config
	if protocol == "SASL_SSL" {
		secure = authority.client(pkix.Name{})
	}
	admin := connect(t, s, secure, plain.Auth{User: "admin", Pass: "admin-secret"}.AsMechanism())
	defer admin.Close()
	for _, mechanism := range []kadm.ScramMechanism{kadm.ScramSha256, kadm.ScramSha512} {
		altered, err := kadm.NewClient(admin).AlterUserSCRAMs(t.Context(), nil, []kadm.UpsertSCRAM{{User: "bob", Mechanism: mechanism, Iterations: 4096, Password: "bob-secret"}})
		if err != nil || altered.Error() != nil {
			t.Fatal(err, altered.Error())
		}
	}
	bob := func(password string) scram.Auth { return scram.Auth{User: "bob", Pass: password} }
	for name, c := range map[string]struct {
		mechanism sasl.Mechanism
		log       string // empty if the login succeeds
	}{
		"PLAIN":                 {plain.Auth{User: "alice", Pass: "alice-secret"}.AsMechanism(), ""},
		"SCRAM-SHA-256":         {bob("bob-secret").AsSha256Mechanism(), ""},
		"SCRAM-SHA-512":         {bob("bob-secret").AsSha512Mechanism(), ""},
		"PLAIN, wrong password": {plain.Auth{User: "alice", Pass: "wr0ng"}.AsMechanism(), "mechanism=PLAIN user=alice"},
		"PLAIN, unknown user":   {plain.Auth{User: "mallory", Pass: "wr0ng"}.AsMechanism(), "mechanism=PLAIN user=mallory"},
		"SCRAM, wrong password": {bob("wr0ng").AsSha256Mechanism(), "mechanism=SCRAM-SHA-256 user=bob"},
		"SCRAM, unknown user":   {scram.Auth{User: "mallory", Pass: "wr0ng"}.AsSha512Mechanism(), "mechanism=SCRAM-SHA-512 user=mallory"},
	} {
		log.take()
		began := time.Now()
		err := ping(t, s, secure, c.mechanism)
		took := time.Since(began)
		synctest.Wait()
		lines := log.take()
		switch {
		case c.log == "" && err != nil:
			t.Errorf("%s: %v", name, err)
		case c.log == "":
		case !errors.Is(err, kerr.SaslAuthenticationFailed):
			t.Errorf("%s: error %v, want SASL_AUTHENTICATION_FAILED", name, err)
		case took < 100*time.Millisecond:
			t.Errorf("%s was answered after %v; connection.failed.authentication.delay.ms is 100", name, took)
		case strings.Count(lines, "\n") != 1 || !strings.Contains(lines, c.log):
			t.Errorf("%s: the log has %q, want one line with %q", name, lines, c.log)
		}
		if strings.Contains(lines, "wr0ng") || strings.Contains(lines, "secret") {
			t.Errorf("%s: the log has a password: %q", name, lines)
		}
	}
}
