//go:build unix

package e2e

import (
	"io"
	"net/http"
	"strings"
	"testing"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/oncelog/oncelog/internal/strictmode"
)

func TestTheVariableMakesDevStrictButNotItsCommands(t *testing.T) {
	t.Parallel()
	cmd := command(t, "dev", "--port", "0", "--console-port", "0", "-o", "json")
	cmd.Env = append(cmd.Env, strictmode.Variable+"=1")
	p := launchCommand(t, cmd)
	p.awaitBanner(t)
	for _, args := range [][]string{{"topic", "create", "orders"}, {"produce", "orders", "--txn", "id"}, {"consume", "orders", "--exit-at-end"}} {
		code, out, errOut := execute(t, "first\n", append(args, "-b", p.Bootstrap)...)
		if code != 0 || args[0] == "consume" && !strings.Contains(out, "first") {
			t.Fatalf("%v: exit %d, %s%s", args, code, out, errOut)
		}
	}

	client, err := kgo.NewClient(kgo.SeedBrokers(p.Bootstrap))
	if err != nil {
		t.Fatal(err)
	}
	defer client.Close()
	first, err := kmsg.NewPtrInitProducerIDRequest().RequestWith(t.Context(), client.SeedBrokers()[0])
	if err != nil || first.ErrorCode != kerr.CoordinatorLoadInProgress.Code {
		t.Errorf("a program's first InitProducerId: %+v, %v", first, err)
	}

	response, err := http.Get(p.HTTP + "/api/problems?format=text")
	if err != nil {
		t.Fatal(err)
	}
	defer response.Body.Close()
	text, err := io.ReadAll(response.Body)
	const met = strictmode.Guide + "\n  Coordinator not ready: kgo got COORDINATOR_LOAD_IN_PROGRESS once when it asked for a producer id.\n"
	if err != nil || !strings.HasPrefix(string(text), "During this test") || !strings.HasSuffix(string(text), met) {
		t.Errorf("the text for a failed test: %v\n%s", err, text)
	}
}
