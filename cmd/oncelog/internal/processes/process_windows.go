package processes

import (
	"errors"
	"os"
)

var errPause = errors.New("this system cannot pause a process; use cluster kill, cut or isolate")

func pause(*os.Process) error  { return errPause }
func resume(*os.Process) error { return errPause }
