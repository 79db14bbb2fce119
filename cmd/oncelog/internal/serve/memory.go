package serve

import (
	"os"
	"runtime/debug"
	"strconv"

	"github.com/oncelog/oncelog/internal/memory"
)

// sharersFlag tells a broker of dev --processes how many processes share the container's memory.
const sharersFlag = "memory-sharers"

// containerMemory returns the memory limit of this process's container. Tests replace it.
var containerMemory = func() int64 { return memory.ContainerLimit(os.DirFS("/")) }

// obeyMemoryLimit sets the budgets of this process, so that it stays below its container's memory limit, at which Linux
// would kill it. The arguments are those of memory.For. If GOMEMLIMIT is set, Go's memory limit stays as it is.
func obeyMemoryLimit(processes, brokers int) {
	budgets := memory.For(containerMemory(), max(processes, 1), brokers)
	memory.Use(budgets)
	if budgets.Heap > 0 && os.Getenv("GOMEMLIMIT") == "" {
		debug.SetMemoryLimit(budgets.Heap)
	}
}

// setMemoryDefaults adds the settings that the memory limit lowers to properties, where they are not set.
func setMemoryDefaults(properties map[string]string) {
	for name, value := range memory.Current().Settings() {
		setDefault(properties, name, value)
	}
}

// keepEvents turns the events on, unless properties has their setting.
func keepEvents(properties map[string]string) {
	setDefault(properties, eventsKept, strconv.FormatInt(memory.Current().Events, 10))
}

// sharers returns the number of processes that dev runs, including its own, and the number of brokers in each.
func (f *devFlags) sharers() (processes, brokers int) {
	if f.processes {
		return f.brokers + 1, 1
	}
	return 1, f.brokers
}
