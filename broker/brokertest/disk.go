package brokertest

import "github.com/oncelog/oncelog/log/vfs"

// A disk is a node's in-memory file system, behind a fault injector.
type disk struct {
	memory *vfs.Mem
	faults *vfs.Err
}

func newDisk() *disk {
	memory := vfs.NewMem()
	return &disk{memory, vfs.NewErr(memory)}
}

// Faults returns the fault injector of a node's disk, whose rules make file operations fail.
func (c *Cluster) Faults(node int32) *vfs.Err {
	if !c.hasDisk("Faults", node) {
		return newDisk().faults
	}
	return c.disks[node-1].faults
}

// Crash stops a broker abruptly. The mode vfs.Killed acts like SIGKILL; any other mode acts like a power failure, which
// loses unsynced data. For a broker that is already stopped, only the disk crashes. seed determines the random choices.
func (c *Cluster) Crash(node int32, mode vfs.CrashMode, seed uint64) {
	if !c.hasDisk("Crash", node) {
		return
	}
	disk := c.disks[node-1].memory
	if c.Servers[node-1] != nil {
		c.member(node).cancelRestart()
		disk.CrashAfter(0, seed)
		_ = c.Kill(node) // its disk no longer accepts changes
	}
	disk.Crash(mode, seed)
}

// Wipe replaces the disk of a stopped broker with an empty one.
func (c *Cluster) Wipe(node int32) {
	if !c.hasDisk("Wipe", node) {
		return
	}
	c.disks[node-1] = newDisk()
	options := *c.member(node).options.Load()
	options.FS = c.disks[node-1].faults
	c.member(node).options.Store(&options)
}

// hasDisk reports whether the node exists. If not, it fails the test on behalf of the named method.
func (c *Cluster) hasDisk(method string, node int32) bool {
	err := c.checkNode(node)
	if err != nil {
		c.test.Errorf("Cluster.%s: %v", method, err)
	}
	return err == nil
}
