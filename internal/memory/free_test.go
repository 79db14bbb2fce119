package memory

import (
	"math"
	"testing"
	"testing/fstest"
)

func TestMemoryLimitOfAContainer(t *testing.T) {
	const v1, v2 = "sys/fs/cgroup/memory/memory.limit_in_bytes", "sys/fs/cgroup/memory.max"
	for name, c := range map[string]struct {
		file, text string
		want       int64
	}{
		"version 1":                 {v1, "67108864\n", 64 << 20},
		"version 1 without limit":   {v1, "9223372036854771712\n", 0},
		"version 2":                 {v2, "67108864\n", 64 << 20},
		"version 2 without limit":   {v2, "max\n", 0},
		"no container, or no Linux": {"etc/hosts", "", 0},
	} {
		if got := ContainerLimit(fstest.MapFS{c.file: {Data: []byte(c.text)}}); got != c.want {
			t.Errorf("%s: %d, want %d", name, got, c.want)
		}
	}
}

func TestFreeIsTheLeastThatAnyLimitLeaves(t *testing.T) {
	if got := Free(fstest.MapFS{}); got != math.MaxInt64 {
		t.Errorf("without Linux: %d, want no limit", got)
	}
	for name, c := range map[string]struct {
		container, data, addresses string
		want                       int64
	}{
		"the machine":        {"max", "unlimited", "unlimited", 3 << 30},
		"a container":        {"1073741824", "2147483648", "unlimited", 1<<30 - 1<<20},
		"ulimit -d":          {"2147483648", "1073741824", "unlimited", 1<<30 - 2<<20},
		"ulimit -v":          {"max", "2147483648", "1073741824", 1<<30 - 4<<20},
		"a limit is used up": {"max", "1024", "unlimited", 0},
	} {
		files := fstest.MapFS{
			"sys/fs/cgroup/memory.max": {Data: []byte(c.container + "\n")},
			"proc/meminfo":             {Data: []byte("MemTotal:  8388608 kB\nMemAvailable:  2097152 kB\nSwapFree:  1048576 kB\n")},
			"proc/self/status":         {Data: []byte("VmSize:\t  4096 kB\nRssAnon:\t  1024 kB\nVmData:\t  2048 kB\n")},
			"proc/self/limits": {Data: []byte(
				"Max data size   " + c.data + "   unlimited   bytes\nMax address space   " + c.addresses + "   unlimited   bytes\n")},
		}
		if got := Free(files); got != c.want {
			t.Errorf("%s: %d, want %d", name, got, c.want)
		}
	}
}
