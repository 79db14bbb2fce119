package procgroup

import (
	"io"
	"os/exec"
	"sync"
)

// guardScript reads process group IDs from stdin, and kills those groups when stdin closes. That happens when oncelog
// is killed and cannot clean up itself.
const guardScript = `trap '' INT TERM HUP
all=
while read -r what group; do
  left=
  for one in $all; do [ "$one" = "$group" ] || left="$left $one"; done
  all=$left
  [ "$what" = remove ] || all="$all $group"
done
for one in $all; do kill -s KILL -- "-$one"; done 2>/dev/null`

// A Guard is a shell process that outlives oncelog and kills the programs that oncelog leaves behind. Without a shell
// there is none; a nil Guard only starts programs.
type Guard struct {
	mu    sync.Mutex
	stdin io.WriteCloser
	cmd   *exec.Cmd
	group *Group
}

// StartGuard starts a Guard, which the caller must close.
func StartGuard() *Guard {
	shell, err := exec.LookPath("sh")
	if err != nil || !HasSignals { // Windows kills the programs itself
		return nil
	}
	cmd := exec.Command(shell, "-c", guardScript)
	stdin, err := cmd.StdinPipe()
	if err != nil {
		return nil
	}
	group, err := Start(cmd) // so that a signal to the group of oncelog does not reach it
	if err != nil {
		return nil
	}
	return &Guard{stdin: stdin, cmd: cmd, group: group}
}

// Close ends the guard, the shell process that kills leftover programs if oncelog dies, and waits for it. The guarded
// programs must have ended already.
func (g *Guard) Close() {
	if g == nil {
		return
	}
	_ = g.stdin.Close()
	_ = g.cmd.Wait()
	_ = g.group.Release() // it fails only on Windows
}
