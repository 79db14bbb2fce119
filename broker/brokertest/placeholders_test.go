package brokertest_test

import (
	"fmt"
	"os"
	"strings"
	"testing"
	"testing/synctest"

	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/sasl"
	"github.com/twmb/franz-go/pkg/sasl/plain"

	"github.com/oncelog/oncelog/broker/brokertest"
	"github.com/oncelog/oncelog/log/vfs"
)

const (
	placeholderLine = `org.apache.kafka.common.security.plain.PlainLoginModule required user_admin="${file:/secrets:KEY}";`
	adminJAAS       = "listener.name.sasl_plaintext.plain.sasl.jaas.config"
)

// A config provider placeholder such as ${file:...} in a JAAS setting is resolved, at startup and in a config change.
// Its text is not a valid password, so reading server.properties is not enough to log in.
func TestPlaceholdersAreNoPasswords(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		files := vfs.NewMem()
		f, err := files.OpenFile("/secrets", os.O_CREATE|os.O_RDWR, 0o600)
		if err != nil {
			t.Fatal(err)
		}
		if _, err := f.WriteAt([]byte("first=one\nsecond=two\n"), 0); err != nil {
			t.Fatal(err)
		}
		if err := f.Close(); err != nil {
			t.Fatal(err)
		}
		line := func(key string) string { return strings.Replace(placeholderLine, "KEY", key, 1) }
		s := brokertest.Start(t, brokertest.Options{FS: files, Properties: map[string]string{
			"listeners": "SASL_PLAINTEXT://127.0.0.1:9092", "sasl.enabled.mechanisms": "PLAIN", adminJAAS: line("first"),
			"config.providers": "file", "config.providers.file.class": "org.apache.kafka.common.config.provider.FileConfigProvider",
		}})
		login := func(password string) sasl.Mechanism { return plain.Auth{User: "admin", Pass: password}.AsMechanism() }
		if err := ping(t, s, nil, login("${file:/secrets:first}")); err == nil {
			t.Error("the placeholder is the password")
		}
		client := connect(t, s, nil, login("one"))
		defer client.Close()
		alter := func(name, value string) error {
			answer, err := kadm.NewClient(client).AlterBrokerConfigs(t.Context(), []kadm.AlterConfig{{Op: kadm.SetConfig, Name: name, Value: &value}}, 1)
			if err != nil {
				t.Fatal(err)
			}
			if answer[0].Err == nil {
				return nil
			}
			return fmt.Errorf("%w: %s", answer[0].Err, answer[0].ErrMessage)
		}
		if err := alter(adminJAAS, line("second")); err != nil {
			t.Errorf("a placeholder in a request: %v", err)
		}
		if err := ping(t, s, nil, login("two")); err != nil {
			t.Errorf("the changed password: %v", err)
		}
		for name, value := range map[string]string{
			adminJAAS:                     line("third"),            // has no value
			"log.retention.ms":            "${file:/secrets:first}", // as in Kafka, only string settings can contain placeholders
			"config.providers.file.class": "org.apache.kafka.common.config.provider.FileConfigProvider",
		} {
			if alter(name, value) == nil {
				t.Errorf("%s=%s was accepted", name, value)
			}
		}
		if err := alter(adminJAAS, "${file:/secrets:first} required;"); err == nil || strings.Contains(err.Error(), "names one") {
			t.Errorf("a wrong line: %v, want an error without the secret", err)
		}
		if err := ping(t, s, nil, login("two")); err != nil {
			t.Errorf("after refused changes: %v", err)
		}
	})
}

// A listener with logins would prevent the start.
func TestSecretsThatLookLikePlaceholdersAreLogged(t *testing.T) {
	log := new(journal)
	brokertest.Start(t, brokertest.Options{Logger: log.logger(), Properties: map[string]string{adminJAAS: placeholderLine}})
	if lines := log.take(); !strings.Contains(lines, adminJAAS) || !strings.Contains(lines, "config.providers") || strings.Contains(lines, "/secrets") {
		t.Errorf("the log has %q", lines)
	}
}
