package protocol

import (
	"runtime"
	"runtime/debug"
	"runtime/metrics"
)

const (
	// collectFrom is the expanded size of a request, about 32,000 elements, from which garbage is collected before it is decoded.
	collectFrom = 16 << 20
	// Garbage is collected if the heap has between these sizes. Above that, the process has so much data that a request adds little.
	smallHeap, largeHeap = 96 << 20, 1 << 30
)

// collectBeforeLargeRequest runs the garbage collector to free what earlier large requests have left, if the heap goal
// is between smallHeap and largeHeap. Otherwise their garbage, and the heap goal that it has raised, would add to the
// memory use of this request.
func collectBeforeLargeRequest() {
	heap := []metrics.Sample{{Name: "/gc/heap/goal:bytes"}}
	metrics.Read(heap)
	if goal := heap[0].Value.Uint64(); goal < smallHeap || goal > largeHeap {
		return
	}
	runtime.GC() // a sync.Pool releases its contents in the second collection
	debug.FreeOSMemory()
}
