package procgroup

import (
	"cmp"
	"errors"
	"fmt"
	"os"
	"os/exec"
	"runtime"
	"sync"
	"syscall"
	"time"
	"unsafe"

	"golang.org/x/sys/windows"
)

// HasSignals reports whether the system can ask a process to end, and can pause it. Ctrl-Break cannot replace SIGTERM:
// a JVM only prints its threads.
const HasSignals = false

// exitTimeout limits how long Kill waits for the killed processes.
const exitTimeout = 5 * time.Second

// Shell returns a command that runs line in cmd.exe.
func Shell(line string) *exec.Cmd {
	cmd := exec.Command(cmp.Or(os.Getenv("ComSpec"), "cmd.exe"))
	// Go would escape the quotes of an argument with backslashes, which cmd.exe does not understand. With /S, it removes
	// the outer quotes and keeps all others. /D skips the AutoRun commands of the registry.
	cmd.SysProcAttr = &syscall.SysProcAttr{CmdLine: `cmd.exe /D /S /C "` + line + `"`}
	return cmd
}

// A Group is a job object with a started command and the processes that descend from it. Windows kills them if this
// process ends before Release. Its methods are safe for concurrent use.
type Group struct {
	mu  sync.Mutex     // guards job
	job windows.Handle // 0 after Release
}

// Start starts cmd in a new group. The caller must wait for cmd, and then call Release.
func Start(cmd *exec.Cmd) (*Group, error) {
	job, err := windows.CreateJobObject(nil, nil)
	if err != nil {
		return nil, fmt.Errorf("create a job object: %w", err)
	}
	if err := setLimits(job, windows.JOB_OBJECT_LIMIT_KILL_ON_JOB_CLOSE); err != nil {
		return nil, errors.Join(err, windows.CloseHandle(job))
	}
	if cmd.SysProcAttr == nil {
		cmd.SysProcAttr = &syscall.SysProcAttr{}
	}
	cmd.SysProcAttr.CreationFlags |= windows.CREATE_SUSPENDED // or it could start a child before it is in the job
	if err := cmd.Start(); err != nil {
		return nil, errors.Join(err, windows.CloseHandle(job))
	}
	if err := assignAndResume(job, uint32(cmd.Process.Pid)); err != nil {
		return nil, errors.Join(err, cmd.Process.Kill(), cmd.Wait(), windows.CloseHandle(job))
	}
	return &Group{job: job}, nil
}

func setLimits(job windows.Handle, flags uint32) error {
	var limits windows.JOBOBJECT_EXTENDED_LIMIT_INFORMATION
	limits.BasicLimitInformation.LimitFlags = flags
	var pinned runtime.Pinner // the call takes the address as a number, so the value must not be on a stack that can move
	pinned.Pin(&limits)
	defer pinned.Unpin()
	address, size := uintptr(unsafe.Pointer(&limits)), uint32(unsafe.Sizeof(limits))
	if _, err := windows.SetInformationJobObject(job, windows.JobObjectExtendedLimitInformation, address, size); err != nil {
		return fmt.Errorf("set the limits of a job object: %w", err)
	}
	return nil
}

// assignAndResume puts the suspended process pid into job, and lets it run.
func assignAndResume(job windows.Handle, pid uint32) error {
	process, err := windows.OpenProcess(windows.PROCESS_SET_QUOTA|windows.PROCESS_TERMINATE, false, pid)
	if err != nil {
		return fmt.Errorf("open process %d: %w", pid, err)
	}
	if err := errors.Join(windows.AssignProcessToJobObject(job, process), windows.CloseHandle(process)); err != nil {
		return fmt.Errorf("put process %d into a job object: %w", pid, err)
	}
	if err := resumeThreads(pid); err != nil {
		return fmt.Errorf("resume process %d: %w", pid, err)
	}
	return nil
}

// resumeThreads resumes the threads of the process pid. It must search for them, because os/exec closes the handle of
// the first thread.
func resumeThreads(pid uint32) (err error) {
	snapshot, err := windows.CreateToolhelp32Snapshot(windows.TH32CS_SNAPTHREAD, 0)
	if err != nil {
		return err
	}
	defer func() { err = errors.Join(err, windows.CloseHandle(snapshot)) }()
	found := false
	entry := windows.ThreadEntry32{Size: uint32(unsafe.Sizeof(windows.ThreadEntry32{}))}
	for err = windows.Thread32First(snapshot, &entry); err == nil; err = windows.Thread32Next(snapshot, &entry) {
		if entry.OwnerProcessID != pid {
			continue
		}
		thread, err := windows.OpenThread(windows.THREAD_SUSPEND_RESUME, false, entry.ThreadID)
		if err != nil {
			return err
		}
		_, err = windows.ResumeThread(thread)
		if err := errors.Join(err, windows.CloseHandle(thread)); err != nil {
			return err
		}
		found = true
	}
	if found && errors.Is(err, windows.ERROR_NO_MORE_FILES) {
		return nil
	}
	return err
}

// Kill kills all processes of the group, and waits until they have exited. Until then, their files cannot be deleted.
func (g *Group) Kill() {
	g.mu.Lock()
	defer g.mu.Unlock()
	if g.job == 0 {
		return
	}
	_ = windows.TerminateJobObject(g.job, 1) // it fails only for a handle that is closed or lacks the right
	for deadline := time.Now().Add(exitTimeout); hasProcesses(g.job) && time.Now().Before(deadline); {
		time.Sleep(time.Millisecond) // a job object cannot be waited for
	}
}

// hasProcesses reports whether Windows counts a running process in job.
func hasProcesses(job windows.Handle) bool {
	var counts struct { // JOBOBJECT_BASIC_ACCOUNTING_INFORMATION
		_               [4]int64
		_, _, active, _ uint32 // page faults, and the processes: all, running and killed
	}
	var pinned runtime.Pinner
	pinned.Pin(&counts)
	defer pinned.Unpin()
	address, size := uintptr(unsafe.Pointer(&counts)), uint32(unsafe.Sizeof(counts))
	err := windows.QueryInformationJobObject(job, windows.JobObjectBasicAccountingInformation, address, size, nil)
	return err == nil && counts.active > 0
}

// Terminate kills all processes of the group, because Windows has no SIGTERM.
func (g *Group) Terminate() { g.Kill() }

// Pause panics, because it requires HasSignals.
func (g *Group) Pause() { panic("procgroup: Windows cannot pause a process") }

// Resume panics, because it requires HasSignals.
func (g *Group) Resume() { panic("procgroup: Windows cannot resume a process") }

// Release frees the resources of the group. Its remaining processes keep running.
func (g *Group) Release() error {
	g.mu.Lock()
	defer g.mu.Unlock()
	if g.job == 0 {
		return nil
	}
	err := errors.Join(setLimits(g.job, 0), windows.CloseHandle(g.job))
	g.job = 0
	return err
}
