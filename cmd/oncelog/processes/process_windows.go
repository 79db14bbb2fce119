package processes

import (
	"errors"
	"os"
)

var errPause = errors.New("this system cannot pause a process; use cluster kill, cut or isolate")

// terminate kills the process, because Windows has no signal for a clean shutdown.
func terminate(p *os.Process) error { return p.Kill() }

func pause(*os.Process) error  { return errPause }
func resume(*os.Process) error { return errPause }
