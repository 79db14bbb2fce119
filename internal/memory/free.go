package memory

import (
	"io/fs"
	"math"
	"strconv"
	"strings"
)

// ContainerLimit returns the container's memory limit in bytes, or 0 if there is none. It reads the
// file of cgroup version 2 or version 1 under root.
func ContainerLimit(root fs.FS) int64 {
	for _, name := range []string{"sys/fs/cgroup/memory.max", "sys/fs/cgroup/memory/memory.limit_in_bytes"} {
		limit, ok := numberAfter(root, name, "")
		if ok && limit < 1<<60 { // for no limit, version 1 has its largest number and version 2 a word
			return limit
		}
	}
	return 0
}

// Free returns how many more bytes this process can allocate: the least of what the machine, the
// container and ulimit leave. It reads the files of Linux under root, and returns math.MaxInt64
// without them.
func Free(root fs.FS) int64 {
	used := func(field string) int64 {
		kB, _ := numberAfter(root, "proc/self/status", field)
		return kB << 10
	}
	free := int64(math.MaxInt64)
	if kB, ok := numberAfter(root, "proc/meminfo", "MemAvailable:"); ok {
		swap, _ := numberAfter(root, "proc/meminfo", "SwapFree:")
		free = (kB + swap) << 10
	}
	if limit := ContainerLimit(root); limit > 0 {
		free = min(free, limit-used("RssAnon:"))
	}
	for name, field := range map[string]string{"Max data size": "VmData:", "Max address space": "VmSize:"} {
		if limit, ok := numberAfter(root, "proc/self/limits", name); ok {
			free = min(free, limit-used(field))
		}
	}
	return max(free, 0)
}

// numberAfter returns the number that follows prefix at the start of a line of the named file.
func numberAfter(root fs.FS, name, prefix string) (n int64, ok bool) {
	text, _ := fs.ReadFile(root, name) // a system without the file has no such limit
	for line := range strings.Lines(string(text)) {
		if rest, found := strings.CutPrefix(line, prefix); found {
			word, _, _ := strings.Cut(strings.TrimSpace(rest), " ")
			n, err := strconv.ParseInt(word, 10, 64)
			return n, err == nil
		}
	}
	return 0, false
}
