package try

import (
	"os/exec"
	"slices"
	"testing"

	"github.com/oncelog/oncelog/cmd/oncelog/internal/try/config"
)

func TestAProgramDoesNotInheritOtherBrokers(t *testing.T) {
	one := &trial{cluster: new(cluster), settings: new(config.Settings)}
	cmd := &exec.Cmd{Env: []string{"ONCELOG_BROKERS=inherited"}}
	cmd.Env = one.environment(cmd, "own", 0)
	if got := cmd.Environ(); slices.Contains(got, "ONCELOG_BROKERS=inherited") || !slices.Contains(got, "ONCELOG_BROKERS=own") {
		t.Errorf("the program gets %q", got)
	}
}
