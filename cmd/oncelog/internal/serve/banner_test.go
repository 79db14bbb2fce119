package serve

import (
	"path/filepath"
	"strings"
	"testing"

	"github.com/oncelog/oncelog/cmd/oncelog/internal/local"
)

// commandName keeps a bare or relative program name and turns an absolute path into "oncelog", so that people can paste
// the commands that the console page and the startup banner suggest.
func TestCommandsAreNamedAsTheyWereTyped(t *testing.T) {
	for started, want := range map[string]string{
		"oncelog":     "oncelog",
		"bin/oncelog": "bin/oncelog",
		"./oncelog":   "./oncelog",
		"a b/oncelog": "'a b/oncelog'",
		filepath.Join(t.TempDir(), "site-packages", "bin", "oncelog"): "oncelog",
	} {
		if got := commandName(started); got != want {
			t.Errorf("commandName(%q) = %q, want %q", started, got, want)
		}
	}
}

func TestBannerQuotesTheFileOfItsCommand(t *testing.T) {
	s := &localBrokers{cluster: &local.Cluster{Dir: "my data [1]"}}
	security := new(devSecurity)
	security.TLS = true
	if got := s.connectionFlags(security); !strings.HasPrefix(got, " --command-config 'my data [1]") {
		t.Errorf("the flags are %q", got)
	}
}

func TestBannerDoesNotCallAClusterOneBroker(t *testing.T) {
	for _, c := range []struct{ setting, value, want string }{
		{"controller.quorum.voters", "", "1 broker"},
		{"controller.quorum.voters", "1@a:1", "1 broker"},
		{"controller.quorum.voters", "1@a:1,2@b:1,3@c:1", "member of a cluster"},
		{"controller.quorum.bootstrap.servers", "a:1", "member of a cluster"},
	} {
		if got := describeNodes([]*local.Node{{Properties: map[string]string{c.setting: c.value}}}); got != c.want {
			t.Errorf("%s=%s: %q, want %q", c.setting, c.value, got, c.want)
		}
	}
}

func TestBannerShowsOnlyAnAdvertisedAddressThatDiffers(t *testing.T) {
	for advertised, want := range map[string]string{
		"":                      "",
		"auto":                  "",
		"HOST://127.0.0.1:9092": "",
		"HOST://:9092":          "",
		"DOCKER://kafka:29092,HOST://localhost:9092": "",
		"CONTROLLER://kafka:9093":                    "",
		"HOST://127.0.0.1:19092":                     "127.0.0.1:19092",
		"HOST://:19092":                              "localhost:19092",
		"DOCKER://kafka:29092, host://kafka:9092":    "kafka:9092",
	} {
		node := &local.Node{Address: "127.0.0.1:9092", Properties: map[string]string{
			"listeners": "CONTROLLER://:9093,HOST://:9092,DOCKER://:29092", "controller.listener.names": "CONTROLLER",
			"advertised.listeners": advertised,
		}}
		if got := otherAdvertised(node); got != want {
			t.Errorf("%s: %q, want %q", advertised, got, want)
		}
	}
}
