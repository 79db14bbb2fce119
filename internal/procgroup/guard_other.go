//go:build !unix

package procgroup

import "os/exec"

// start is Start, because this system has no Guard.
func (*Guard) start(cmd *exec.Cmd) (*Group, error) { return Start(cmd) }

func (*Guard) release(group *Group) error { return group.Release() }
