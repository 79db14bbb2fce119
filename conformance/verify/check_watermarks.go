package verify

import "slices"

// watermarks checks that a partition's reported high watermark and last stable offset never go back or cross, and that
// its log start offset stays 0. It reports the anomalies hw-regress, lso-regress, lso-above-hw and log-start-moved. A
// response is compared with those that arrived before its request was sent, and with the previous response to the same
// process.
//
// As in Kafka, a deposed leader that does not know it yet may report stale values. So a response with a leader epoch is
// compared only with responses of the same or an older epoch.
//
// After a crash, Kafka's Fetch can return lower values than before; only ListOffsets hides them, on brokers with its
// version 5 (KIP-207). So any other response is compared only with those since the clients went on after the last crash.
func watermarks(x *index) {
	high, stable := newWatermarkOrder(), newWatermarkOrder()
	recovering := false
	for i, e := range x.history.each(Restart, Resumed, Watermark) {
		switch {
		case e.Kind == Resumed:
			recovering = false
		case e.Kind == Watermark:
			x.compareWatermark(i, "hw-regress", comparedHighWatermarks, e.HighWatermark, high, recovering)
			x.compareWatermark(i, "lso-regress", comparedStableOffsets, e.LastStable, stable, recovering)
			x.checkBounds(i)
		case slices.Contains(x.crashes, i):
			recovering = true
			clear(high.sinceCrash)
			clear(stable.sinceCrash)
		}
	}
}

// A watermarkOrder has the earlier values of one kind of watermark.
type watermarkOrder struct{ all, sinceCrash watermarkLog }

func newWatermarkOrder() watermarkOrder { return watermarkOrder{watermarkLog{}, watermarkLog{}} }

// compareWatermark reports the anomaly name if got, from the response at position i, is below an
// earlier value. It counts the comparison as kind, and adds got to earlier.
func (x *index) compareWatermark(i int, name, kind string, got int64, earlier watermarkOrder, recovering bool) {
	e := &x.history[i]
	if got < 0 {
		return
	}
	highest := earlier.all.before(e)
	lowest := highest
	if e.isFromFetch() || e.Request == oldListOffsets {
		lowest = earlier.sinceCrash.before(e)
	}
	if lowest >= 0 {
		x.compared[kind]++
	}
	if got < lowest {
		x.report(i, name, "%s of %d told %s, after %d", e.partition(), got, e.Process, lowest)
	}
	if excused := lowest <= got && got < highest; !excused { // it must not excuse a later ListOffsets of its process
		earlier.all.add(i, e, got)
	}
	if !recovering {
		earlier.sinceCrash.add(i, e, got)
	}
}

// isFromFetch reports whether a Watermark event is a response to Fetch. In a history whose
// watermarks have no Request, those of the two tailing readers are.
func (e *Event) isFromFetch() bool {
	if e.Request == "" {
		return e.Process == readerAll || e.Process == readerCommitted
	}
	return e.Request == fetchRequest
}

// checkBounds reports lso-above-hw and log-start-moved for the Watermark event at position i.
// Kafka can show lso-above-hw: Partition.fetchRecords reads the two values without a lock.
func (x *index) checkBounds(i int) {
	e := &x.history[i]
	if e.HighWatermark >= 0 && e.LastStable > e.HighWatermark {
		x.report(i, "lso-above-hw", "%s has last stable offset %d, high watermark %d", e.partition(), e.LastStable, e.HighWatermark)
	}
	if e.Start > 0 {
		x.report(i, "log-start-moved", "%s begins at %d", e.partition(), e.Start)
	}
}

// A watermarkLog records the reported values of one kind of watermark, by partition and by the leader epoch of the response.
type watermarkLog map[partition]map[int32]*observed

type observed struct {
	all  runningMax
	last map[string]int64 // by process
}

// before returns the lowest watermark that the response e may report, or -1: the highest one of its partition that was
// reported before e was requested or, last, to the same process. If e has a leader epoch, only responses of the same or
// an older epoch count.
func (t watermarkLog) before(e *Event) int64 {
	highest := int64(-1)
	for epoch, told := range t[e.partition()] {
		if e.LeaderEpoch > 0 && (epoch == 0 || epoch > e.LeaderEpoch) {
			continue
		}
		before, _ := told.all.before(e.Since)
		highest = max(highest, before)
		if own, ok := told.last[e.Process]; ok {
			highest = max(highest, own)
		}
	}
	return highest
}

func (t watermarkLog) add(i int, e *Event, v int64) {
	if t[e.partition()] == nil {
		t[e.partition()] = make(map[int32]*observed)
	}
	of := t[e.partition()][e.LeaderEpoch]
	if of == nil {
		of = &observed{last: make(map[string]int64)}
		t[e.partition()][e.LeaderEpoch] = of
	}
	of.all = of.all.with(i, v)
	of.last[e.Process] = v
}
