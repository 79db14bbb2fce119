// Package memory derives the large budgets of a process from the memory limit of its container.
//
// A limit applies to a whole process, so the budgets do too. Only the commands that run servers call Use. In every other
// program, Current returns the defaults. docs/reference/limits.md has the table.
package memory

import (
	"fmt"
	"math"
	"strconv"
	"sync/atomic"
)

const (
	mib = 1 << 20
	// ample is the limit from which every budget has its default.
	ample = 1 << 30
	// baseCost is what a process needs beside its budgets: the runtime, the metadata, and a few partitions and connections.
	baseCost = 16 * mib
	// connectionCost and eventCost are the bytes of usable memory for each connection and each unit of oncelog.events.
	// The latter is far more than an event takes, because there are two rings, and a search for problems copies both.
	connectionCost, eventCost = 24 << 10, 12 << 10
)

// Budgets are the limits of one process. They are in bytes and for each of its brokers, unless a comment says otherwise.
type Budgets struct {
	Limit  int64 // of the container; 0 if it has none
	Heap   int64 // Go's memory limit for the process; 0 for none
	Events int64 // the number of events in each ring of the process
	Proxy  int64 // the requests that a fault proxy holds, and separately its responses

	Partitions int64 // the replicas that the process has in use; above it, CountPartition only warns; 0 for no warning

	Connections    int64 // their number
	Requests       int64 // all large requests together
	LargestRequest int64 // one request, which is then alone
	Decoded        int64 // all decoded requests
	Responses      int64 // one response
	Decompression  int64 // the batches that are being checked
	Compaction     int64 // the keys of one pass
	FetchHistory   int64
	FetchSessions  int64
	PeerAppend     int64 // the batches of one append to a follower
	PeerRequests   int64 // the requests of another broker that await their responses
}

var defaults = Budgets{
	Events: 1 << 14, Proxy: 512 * mib,
	Connections: 30_000, Requests: 512 * mib, LargestRequest: math.MaxInt32, Decoded: 256 * mib, Responses: 96 * mib,
	Decompression: 256 * mib, Compaction: 128 * mib, FetchHistory: 16 * mib, FetchSessions: 64 * mib,
	PeerAppend: 4 * mib, PeerRequests: 128 * mib,
}

// For returns the budgets of a process that runs so many brokers, and that shares limit equally with the other processes
// of its command; processes includes it. A limit of 0 means none.
//
// No budget falls below what clients need with their default settings, so a limit that is too small can be exceeded.
func For(limit int64, processes, brokers int) Budgets {
	b := defaults
	b.Limit, b.Heap = limit, limit/4*3 // the page cache and the buffers of sockets count too
	if limit == 0 || limit >= ample {
		return b
	}
	share := limit / int64(processes)
	b.Heap = min(b.Heap, max(share/4*3, baseCost))
	usable := share - baseCost
	shrink(&b.Events, usable/eventCost, 1024)
	shrink(&b.Proxy, usable/6, 2*mib)
	b.Partitions = max(usable, 6*mib)

	each := usable / int64(brokers)
	shrink(&b.Connections, each/connectionCost, 512)
	shrink(&b.Requests, each/6, 2*mib)
	shrink(&b.LargestRequest, each/2, 17*mib) // a record of a fixture can have 16 MiB, and must not stop the start
	shrink(&b.Decoded, each/2, 16*mib)
	shrink(&b.Responses, each/8, 3*mib)
	shrink(&b.Decompression, each/3, 8*mib)
	shrink(&b.Compaction, each/6, 2*mib)
	shrink(&b.FetchHistory, each/12, mib)
	shrink(&b.FetchSessions, each/12, mib)
	shrink(&b.PeerAppend, each/24, mib)
	shrink(&b.PeerRequests, each/6, 4*mib)
	return b
}

// shrink lowers budget to share, but not below least.
func shrink(budget *int64, share, least int64) { *budget = min(*budget, max(share, least)) }

// Settings returns the broker settings whose defaults b lowers. It leaves out oncelog.events, which is off by default.
func (b *Budgets) Settings() map[string]string {
	settings := map[string]string{}
	add := func(name string, value, standard int64) {
		if value < standard {
			settings[name] = strconv.FormatInt(value, 10)
		}
	}
	add("max.connections", b.Connections, defaults.Connections)
	add("queued.max.request.bytes", b.Requests, defaults.Requests)
	add("oncelog.response.max.bytes", b.Responses, defaults.Responses)
	add("log.cleaner.dedupe.buffer.size", b.Compaction, defaults.Compaction)
	return settings
}

// MaxRequest returns the size of the largest request that fits, if queued.max.request.bytes is queued. A user who raises
// that setting, or removes its limit, also allows larger requests.
func (b *Budgets) MaxRequest(queued int64) int64 {
	if queued < 0 {
		return defaults.LargestRequest
	}
	return max(b.LargestRequest, queued)
}

// Cause names the container's limit, for the message about something that does not fit.
func (b *Budgets) Cause() string {
	return fmt.Sprintf("the container's memory limit of %d MiB", b.Limit/mib)
}

var current atomic.Pointer[Budgets]

// Current returns the budgets of this process. The caller must not change them.
func Current() *Budgets {
	if b := current.Load(); b != nil {
		return b
	}
	return &defaults
}

// Use makes b the budgets of this process. It must be called before a broker or a proxy is opened.
func Use(b Budgets) {
	partitions.Store(new(partitionUse))
	current.Store(&b)
}
