package try

import (
	"bytes"
	"context"
	"crypto/tls"
	"crypto/x509"
	"errors"
	"fmt"
	"io/fs"
	"os"
	"path/filepath"
	"strings"
	"testing"

	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/sasl/scram"

	"github.com/oncelog/oncelog/cmd/oncelog/internal/login"
	"github.com/oncelog/oncelog/cmd/oncelog/internal/try/report"
	"github.com/oncelog/oncelog/cmd/oncelog/internal/try/verdict"
)

// secure is a test program that connects with TLS and SCRAM, and commits each offset after its work. It fails if the
// CA, user and password in its arguments differ from those in the environment.
func secure(ctx context.Context) error {
	ca, user, password := os.Args[3], os.Args[4], os.Args[5]
	if ca != os.Getenv("KAFKA_SSL_CA_LOCATION") || user != os.Getenv("KAFKA_SASL_USERNAME") || password != os.Getenv("KAFKA_SASL_PASSWORD") {
		return errors.New("the arguments and the environment differ")
	}
	pem, err := os.ReadFile(ca)
	if err != nil {
		return err
	}
	trusted := x509.NewCertPool()
	trusted.AppendCertsFromPEM(pem)
	return commitAfterWork(ctx, kgo.DialTLSConfig(&tls.Config{RootCAs: trusted}),
		kgo.SASL(scram.Auth{User: user, Pass: password}.AsSha256Mechanism()))
}

// oncelog try finds the guarantee AtLeastOnce for a program that uses TLS and a login, and can repeat a run if given
// the password again. No stored file contains the password.
func TestProgramsThatLogIn(t *testing.T) {
	t.Parallel()
	const password = "c0rrect {ca} horse"
	s := settingsOf(t, "secure")
	s.Program, s.Runs = append(s.Program, "{ca}", "{user}", "{password}"), 14
	s.Setup = login.Setup{TLS: true, Users: []login.User{{Name: "alice", Password: password}}}
	store := verdict.Store{Dir: t.TempDir()}
	r, err := Do(t.Context(), Options{Store: store, Settings: s})
	if err != nil {
		t.Fatal(err)
	}
	if got := r.Effects[0].Guarantee; got != verdict.AtLeastOnce {
		t.Errorf("%s, want %s", got, verdict.AtLeastOnce)
		tell(t, r)
	}
	var told bytes.Buffer
	report.Write(r, &told)
	if want := fmt.Sprintf("oncelog try again %d --user alice:PASSWORD ", r.Effects[0].DoubledRun); !strings.Contains(told.String(), want) {
		t.Errorf("the result does not say %q:\n%s", want, &told)
	}
	again, err := store.Load("")
	if err != nil {
		t.Fatal(err)
	}
	if err := login.WithPasswords(again.Settings.Users, nil); err == nil {
		t.Error("the stored try needs no password")
	}
	if err := login.WithPasswords(again.Settings.Users, s.Users); err != nil {
		t.Fatal(err)
	}
	if run, err := Again(t.Context(), Options{Store: store}, again, r.Effects[0].DoubledRun); err != nil || run.Outcome != verdict.Broken {
		t.Errorf("again: %s: %s, %v", run.What, run.Result(), err)
	}
	err = filepath.WalkDir(store.Dir, func(name string, d fs.DirEntry, err error) error {
		if err != nil || d.IsDir() {
			return err
		}
		text, err := os.ReadFile(name)
		if bytes.Contains(text, []byte("c0rrect")) {
			t.Errorf("%s has the password", name)
		}
		return err
	})
	if err != nil {
		t.Error(err)
	}
}

// If the brokers require a login and the program under test does not log in, the error of oncelog try names the
// security protocol and the user.
func TestProgramsThatDoNotLogIn(t *testing.T) {
	t.Parallel()
	s := settingsOf(t, "after")
	s.Setup = login.Setup{Users: []login.User{{Name: "alice", Password: "secret"}}}
	_, err := Do(t.Context(), Options{Store: verdict.Store{Dir: t.TempDir()}, Settings: s})
	if err == nil || !strings.Contains(err.Error(), "security.protocol=SASL_PLAINTEXT and log in as alice") {
		t.Errorf("%v", err)
	}
}
