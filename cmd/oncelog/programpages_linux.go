package main

import (
	"bufio"
	"fmt"
	"os"
	"strings"
	"syscall"
)

// releaseProgramPages drops the memory pages of the executable from the process's resident set. Most of them are needed
// only while brokers start, and would otherwise count as the process's memory forever. The kernel keeps them in its
// page cache while memory is available, and maps those that are used again.
//
// Pages that the process has modified, such as with a debugger's breakpoints, exist only in memory, so a mapping with
// such pages is left alone.
func releaseProgramPages() {
	mappings, err := programMappings()
	if err != nil {
		return // this is only an optimization
	}
	for _, m := range mappings {
		if !m.changed {
			_, _, _ = syscall.Syscall(syscall.SYS_MADVISE, m.from, m.to-m.from, syscall.MADV_DONTNEED)
		}
	}
}

// A programMapping is a read-only mapping of a part of the executable.
type programMapping struct {
	from, to uintptr
	resident int  // kB
	changed  bool // whether it has privately modified pages
}

// programMappings returns the read-only mappings of the executable, from /proc/self/smaps (proc_pid_smaps(5)).
func programMappings() (found []programMapping, err error) {
	program, err := os.Readlink("/proc/self/exe")
	if err != nil {
		return nil, err
	}
	file, err := os.Open("/proc/self/smaps")
	if err != nil {
		return nil, err
	}
	defer file.Close()
	var current *programMapping
	for lines := bufio.NewScanner(file); lines.Scan(); {
		line := lines.Text()
		name, value, isField := strings.Cut(line, ": ")
		var kB int
		switch {
		case !isField || strings.Contains(name, " "): // the first line of a mapping
			current = nil
			var m programMapping
			var access string
			if _, err := fmt.Sscanf(line, "%x-%x %s", &m.from, &m.to, &access); err == nil && strings.HasSuffix(line, " "+program) && access[:2] == "r-" {
				found = append(found, m)
				current = &found[len(found)-1]
			}
		case current == nil:
		case name == "Rss":
			_, err = fmt.Sscan(value, &current.resident)
		case name == "Anonymous":
			_, err = fmt.Sscan(value, &kB)
			current.changed = kB > 0 || err != nil
		}
		if err != nil {
			return nil, err
		}
	}
	return found, nil
}
