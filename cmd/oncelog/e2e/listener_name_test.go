//go:build unix

package e2e

import (
	"strings"
	"testing"
)

func TestCommandsAcceptTheNameOfAListenerInAnAddress(t *testing.T) {
	t.Parallel()
	p := start(t, "dev", "--port", "0", "--console-port", "0", "--topic", "orders")
	address := "PLAINTEXT://" + p.Bootstrap
	for _, args := range [][]string{{"topic", "list"}, {"why"}, {"reset"}} {
		if code, out, errOut := execute(t, "", append(args, "-b", address)...); code != 0 {
			t.Errorf("%v: exit %d, %s%s", args, code, out, errOut)
		}
	}
	if code, _, errOut := execute(t, "", "topic", "list", "-b", p.HTTP); code == 0 || !strings.Contains(errOut, "address of a console") {
		t.Errorf("the address of the console: exit %d, %s", code, errOut)
	}
}
