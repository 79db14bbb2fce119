package try

import (
	"os"
	"os/exec"
	"strconv"
)

// canPause reports whether the system can suspend and resume a process.
const canPause = false

func asGroup(*exec.Cmd) {}

// killGroup kills the process p and its children. It does nothing if p has exited.
func killGroup(p *os.Process) {
	_ = exec.Command("taskkill", "/T", "/F", "/PID", strconv.Itoa(p.Pid)).Run()
	_ = p.Kill()
}

// terminateGroup kills the process p and its children, because Windows has no SIGTERM.
func terminateGroup(p *os.Process) { killGroup(p) }

func pauseGroup(*os.Process)  {}
func resumeGroup(*os.Process) {}
