package e2e

import (
	"fmt"
	"strings"
	"testing"

	"github.com/oncelog/oncelog/cmd/oncelog/internal/cli"
)

// An imageCluster has the arguments of three brokers that start with the defaults of the container image.
type imageCluster [][]string

func newImageCluster(t *testing.T) (c imageCluster) {
	ports := freePorts(t, 3)
	voters := fmt.Sprintf("1@127.0.0.1:%d,2@127.0.0.1:%d,3@127.0.0.1:%d", ports[0], ports[1], ports[2])
	for i, port := range ports {
		c = append(c, []string{
			"serve", "--container", "--http", "127.0.0.1:0", "--set", fmt.Sprint("node.id=", i+1), "--set", "log.dirs=" + t.TempDir(),
			"--set", "controller.quorum.voters=" + voters, "--set", "controller.listener.names=CONTROLLER",
			"--set", fmt.Sprint("listeners=PLAINTEXT://127.0.0.1:0,CONTROLLER://127.0.0.1:", port),
		})
	}
	return c
}

// mustHaveID starts the brokers with the variable CLUSTER_ID, checks the id of their cluster, and stops them.
func (c imageCluster) mustHaveID(t *testing.T, variable, want string) {
	t.Helper()
	var brokers []*process
	for _, args := range c {
		cmd := command(t, append(args, "-o", "json")...)
		cmd.Env = append(cmd.Env, "CLUSTER_ID="+variable)
		brokers = append(brokers, launchCommand(t, cmd))
	}
	for _, p := range brokers {
		if p.awaitBanner(t); p.ClusterID != want {
			t.Errorf("with CLUSTER_ID=%s, the cluster id is %q, want %q", variable, p.ClusterID, want)
		}
	}
	for _, p := range brokers {
		p.kill()
	}
}

func TestAClusterOfTheImageNeedsNoClusterID(t *testing.T) {
	t.Parallel()
	newImageCluster(t).mustHaveID(t, "", "5L6g3nShT-eMCtK--X86sw")

	named := newImageCluster(t)
	named.mustHaveID(t, "payments", "payments")
	named.mustHaveID(t, "", "payments")
	for want, args := range map[string][]string{
		`belongs to cluster.id "payments", not "other"`: append(named[0], "--set", "cluster.id=other"),
		"cluster.id must be set":                        append([]string{"serve"}, named[0][2:]...), // without --container
	} {
		if code, _, errOut := execute(t, "", args...); code == cli.ExitOK || !strings.Contains(errOut, want) {
			t.Errorf("%q: exit %d, %s; want %s", args, code, errOut, want)
		}
	}
}

// Single brokers of the image keep random ids, so that commands can tell them apart.
func TestASingleBrokerOfTheImageGetsNoDefaultClusterID(t *testing.T) {
	t.Parallel()
	id := func() string {
		return start(t, "serve", "--container", "--http", "127.0.0.1:0", "--set", "log.dirs="+t.TempDir(),
			"--set", "listeners=PLAINTEXT://127.0.0.1:0").ClusterID
	}
	if one := id(); one == id() {
		t.Errorf("two brokers have the cluster id %s", one)
	}
}
