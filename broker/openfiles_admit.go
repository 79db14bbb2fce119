package broker

import (
	"cmp"
	"context"
	"fmt"
	"math"
	"slices"
	"sync"
	"sync/atomic"
)

// This file decides whether the broker has enough file descriptors: for new partitions, and at its start for stored ones.

// A growth is the addition of partitions to a new or existing topic.
type growth struct {
	topic      string
	from       int // the number of partitions before it
	partitions int // that it adds
	replicas   int // of all added partitions together
	// survey is shared by the growths of one request. It is nil for a single one.
	survey *fileSurvey
}

// A fileSurvey holds the capacities of the brokers before the first topic of a request. A new count for a later topic would be
// wrong, because the brokers may not know the earlier ones yet, or may have opened half of their files.
type fileSurvey struct{ capacities []fileCapacity }

// fileReservations keeps concurrent requests to one broker from being promised the same file descriptors.
type fileReservations struct {
	mu      sync.Mutex // guards the fields below
	pending []*growth  // admitted, and perhaps not in the metadata yet
}

// reserveFiles returns an error if g would exceed the free file descriptors of any broker's process. It assumes that
// replicas are spread evenly, and that a broker that does not respond has enough. The caller must call release, which is
// never nil, after it has tried to add the partitions to the metadata.
//
// Errors: POLICY_VIOLATION.
func (b *core) reserveFiles(ctx context.Context, g *growth) (release func(), err error) {
	r := &b.fileReservations
	release = func() {
		r.mu.Lock()
		defer r.mu.Unlock()
		r.pending = slices.DeleteFunc(r.pending, func(other *growth) bool { return other == g })
	}
	survey := cmp.Or(g.survey, new(fileSurvey))
	if survey.capacities == nil {
		survey.capacities = b.fileCapacities(ctx)
	}
	capacities := slices.Clone(survey.capacities)
	if capacities == nil || g.partitions <= 0 || g.replicas <= 0 { // the metadata rejects such counts
		return release, nil
	}
	r.mu.Lock()
	defer r.mu.Unlock()
	reserved := b.reservedReplicasLocked(g.topic)
	for i := range capacities {
		added := max(0, b.replicasOn(capacities[i].node)-capacities[i].assigned) // their reservations have ended since the survey
		capacities[i].Wanted += added*filesPerReplica + reserved*filesPerReplica/len(capacities)
		// Connections and idle files are counted both as open and in the reserve. They must not keep a coordinator from starting.
		if c := &capacities[i]; slices.Contains(coordinatorTopics, g.topic) && c.Free < math.MaxInt32 {
			c.Free += keptFiles(c.Limit)/2 - c.Excess
		}
	}
	if err := checkFileCapacities(capacities, g.partitions, g.replicas); err != nil {
		return release, err
	}
	r.pending = append(r.pending, g)
	return release, nil
}

// reservedReplicasLocked returns the number of admitted replicas that the metadata does not have yet, except those of
// one topic. Concurrent requests for the same topic overlap, so only the largest of them counts.
func (b *core) reservedReplicasLocked(except string) (replicas int) {
	largest := map[string]int{}
	for _, g := range b.fileReservations.pending {
		if t, exists := b.image().Topic(g.topic); g.topic != except && (!exists || len(t.Partitions) == g.from) {
			largest[g.topic] = max(largest[g.topic], g.replicas)
		}
	}
	for _, n := range largest {
		replicas += n
	}
	return replicas
}

// startFiles is the number of file descriptors that a start needs besides those of replicas, for recovery and listeners.
const startFiles = 16

// startingFiles is the number of file descriptors that the brokers which are starting in this process need together.
var startingFiles atomic.Int64

// reserveFilesAtStart returns an error if the process cannot open the replicas in the data directory. It logs a warning
// if it can, but the replicas in the metadata leave too few files for connections. Call it before any of them is opened,
// and call release, which is never nil, when the start has ended.
func (b *core) reserveFilesAtStart() (release func(), err error) {
	release = func() {}
	if b.assignedReplicas() == 0 {
		return release, nil
	}
	defer b.fileCounter.forget() // the listeners are not open yet
	capacity := b.localFileCapacity()
	if capacity.Free == math.MaxInt32 {
		return release, nil
	}
	stored, err := b.storedReplicas()
	if err != nil {
		return release, err
	}
	own, open := stored*filesPerReplica+startFiles, capacity.Limit-keptFiles(capacity.Limit)-capacity.Free+capacity.Excess
	release = func() { startingFiles.Add(-int64(own)) }
	if need := max(open+own, int(startingFiles.Add(int64(own)))); need > capacity.Limit {
		return release, fmt.Errorf("%w: with the %d partitions in %s, this process needs at least %d open files, but may have only %d: "+
			"raise the limit (ulimit -n); no data is lost", ErrConfig, stored, b.dir, need, capacity.Limit)
	}
	if capacity.Wanted > capacity.Free {
		b.logger.Warn("if all partitions are used, too few open files are left for connections: raise the limit (ulimit -n) or delete topics",
			"needed", capacity.Wanted, "left_for_partitions", capacity.Free, "limit", capacity.Limit)
	}
	return release, nil
}

// storedReplicas returns the number of directories in the data directory that belong to partitions of existing topics.
func (b *core) storedReplicas() (count int, err error) {
	entries, err := b.cfg.FS.ReadDir(b.dir)
	for _, entry := range entries {
		id, ok := parsePartitionDir(entry.Name())
		if _, exists := b.image().TopicByID(id.TopicID); ok && exists {
			count++
		}
	}
	return count, err
}
