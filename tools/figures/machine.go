package main

import (
	"context"
	"errors"
	"fmt"
	"io/fs"
	"os"
	"path/filepath"
	"runtime"
	"strconv"
	"strings"
	"time"
)

// conditions describes where a run took place, and with which versions.
type conditions struct {
	machine, versions string
	otherLoad         float64 // in cores
}

// describeMachine returns the conditions of a run whose data is in dir.
func describeMachine(ctx context.Context, dir string) (conditions, error) {
	memory, memoryErr := procBytes("/proc/meminfo", "MemTotal")
	fileSystem, fileSystemErr := output(ctx, nil, "findmnt", "--noheadings", "--first-only", "--output", "FSTYPE", "--target", dir)
	java, javaErr := output(ctx, nil, "java", "--version")
	java, _, _ = strings.Cut(java, "\n")
	processor, err := procField("/proc/cpuinfo", "model name")
	if err != nil { // ARM has no such field
		processor = runtime.GOARCH
	}
	return conditions{
		machine: fmt.Sprintf("%d cores (%s), %.0f GiB of memory and the file system %s", runtime.NumCPU(), processor, memory/(1<<30), fileSystem),
		versions: fmt.Sprintf("on %s with kfake %s, %s and %s",
			time.Now().Format(time.DateOnly), kfakeVersion, runtime.Version(), java),
	}, errors.Join(memoryErr, fileSystemErr, javaErr)
}

// procField returns the value of the first line "name: value" of a file.
func procField(file, name string) (string, error) {
	text, err := os.ReadFile(file)
	if err != nil {
		return "", err
	}
	for line := range strings.Lines(string(text)) {
		if key, value, _ := strings.Cut(line, ":"); strings.TrimSpace(key) == name {
			return strings.TrimSpace(value), nil
		}
	}
	return "", fmt.Errorf("%s has no %s", file, name)
}

// procBytes returns the value of a line "name: 12 kB" of a file, in bytes.
func procBytes(file, name string) (float64, error) {
	value, err := procField(file, name)
	if err != nil {
		return 0, err
	}
	kib, err := strconv.ParseFloat(strings.TrimSuffix(value, " kB"), 64)
	return kib * 1024, err
}

// procSeconds returns the sum of some fields of a stat file, which count ticks of 10 ms. The first field has the number 1.
func procSeconds(file string, numbers ...int) (seconds float64, err error) {
	text, err := os.ReadFile(file)
	if err != nil {
		return 0, err
	}
	fields := strings.Fields(string(text)) // none of our programs has a space in its name
	for _, n := range numbers {
		ticks, err := strconv.ParseFloat(fields[n-1], 64)
		if err != nil {
			return 0, err
		}
		seconds += ticks / 100
	}
	return seconds, nil
}

// cpuSeconds returns the user and system time of a process.
func cpuSeconds(pid int) (float64, error) {
	return procSeconds(fmt.Sprintf("/proc/%d/stat", pid), 14, 15)
}

// otherLoadDuring calls work, and returns how many cores were busy on average outside this process and its finished children.
func otherLoadDuring(work func() error) (float64, error) {
	others := func() (float64, error) {
		all, allErr := procSeconds("/proc/stat", 2, 3, 4, 7, 8, 9) // all but idle and iowait
		own, ownErr := procSeconds("/proc/self/stat", 14, 15, 16, 17)
		return all - own, errors.Join(allErr, ownErr)
	}
	began := time.Now()
	before, err := others()
	if err != nil {
		return 0, err
	}
	if err := work(); err != nil {
		return 0, err
	}
	after, err := others()
	return max(0, after-before) / time.Since(began).Seconds(), err
}

// touchMemory writes and deletes a file in dir. In a virtual machine, the first write to a page of memory is several times
// as slow as later ones, and no broker should pay for it.
func touchMemory(ctx context.Context, dir string, size int) error {
	name := filepath.Join(dir, "touch")
	_, err := output(ctx, nil, "dd", "if=/dev/zero", "of="+name, "bs=1M", "count="+strconv.Itoa(size>>20), "status=none")
	return errors.Join(err, os.Remove(name))
}

// directorySize returns the total size of the files below dir. Files may disappear while it runs.
func directorySize(dir string) (size int, err error) {
	err = filepath.Walk(dir, func(_ string, info fs.FileInfo, err error) error {
		if errors.Is(err, fs.ErrNotExist) {
			return nil
		}
		if err == nil {
			size += int(info.Size())
		}
		return err
	})
	return size, err
}
