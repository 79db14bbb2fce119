//go:build unix

package e2e

import (
	"path/filepath"
	"strings"
	"testing"

	"github.com/oncelog/oncelog/broker"
	"github.com/oncelog/oncelog/cmd/oncelog/internal/cli"
)

// oncelog cluster add prints a file that reads back as the cluster's settings, even right after a broker has stopped
// responding. It names what it has left out on standard error.
func TestClusterAddPrintsTheSettingsWhileABrokerIsDown(t *testing.T) {
	t.Parallel()
	const awkward = "a\\b,größe\nlog.retention.ms=1,#=:\\"
	r := newProcesses(t, "--racks", "a,b,c", "--schema-registry=localhost:0", "--set", "log.retention.ms=-1",
		"--set", "oncelog.idle.ignore="+awkward, "--set", "plugin.password="+secret)
	dir := filepath.Join(t.TempDir(), `new\data`)
	for _, step := range []string{"pause 1", "resume 1", "kill 3"} {
		r.do(strings.Fields(step)...)
		code, out, errOut := execute(t, "", "cluster", "add", "--log-dirs", dir, "--port", "1", "-b", r.p.Bootstrap)
		got, err := broker.ReadProperties(strings.NewReader(out))
		if code != cli.ExitOK || err != nil {
			t.Fatalf("after %s: exit %d, %v, %s", step, code, err, errOut)
		}
		for name, want := range map[string]string{
			"node.id": "4", "log.dirs": dir, "log.retention.ms": "-1", "oncelog.idle.ignore": awkward, "default.replication.factor": "3",
			"broker.rack": "", "oncelog.schema.registry": "", "controller.quorum.voters": "",
		} {
			if got[name] != want {
				t.Errorf("after %s: %s=%q, want %q", step, name, got[name], want)
			}
		}
		notes := []string{"plugin.password", "broker.rack"}
		if do, node, _ := strings.Cut(step, " "); do != "resume" {
			notes = append(notes, "broker "+node)
		}
		for _, note := range notes {
			if !strings.Contains(errOut, note) {
				t.Errorf("after %s: standard error does not name %s: %s", step, note, errOut)
			}
		}
		if strings.Contains(out+errOut, secret) {
			t.Errorf("after %s: the output has the password: %s%s", step, out, errOut)
		}
	}
}

func TestClusterAddSaysWhatToCopyFromAClusterWithTLS(t *testing.T) {
	t.Parallel()
	r := newCluster(t, "--headless", "--tls")
	code, out, errOut := execute(t, "", "cluster", "add", "-b", r.p.Bootstrap, "--tls-ca", r.p.Client["ssl.ca.location"])
	if code != cli.ExitFailed || out != "" || !strings.Contains(errOut, "ssl.keystore.") || !strings.Contains(errOut, "\n    node.id=4\n") {
		t.Errorf("exit %d, %s%s; want a refusal that says what to copy", code, out, errOut)
	}
}
