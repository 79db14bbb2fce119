package log

// This file contains names that only programs written for earlier releases use.

import "github.com/oncelog/oncelog/protocol/record"

// CheckBatch checks a client's batch against the stored producer state. It changes nothing.
//
// Deprecated: Use [Log.TentativeProducers] and [TentativeProducers.Check].
func (l *Log) CheckBatch(b record.Batch, info ProduceInfo) (CheckResult, error) {
	return l.TentativeProducers().Check(b, info)
}

// CheckMarker checks a transaction marker against the stored producer state. It changes nothing.
//
// Deprecated: Use [Log.TentativeProducers] and [TentativeProducers.CheckMarker].
func (l *Log) CheckMarker(m Marker) (needAppend bool, err error) {
	return l.TentativeProducers().CheckMarker(m)
}

// A SegmentInfo describes one segment.
type SegmentInfo struct {
	BaseOffset, NextOffset int64
	Size                   int64
	MaxTimestamp           int64  // in ms; -1 if there is none
	FirstIndex, LastIndex  uint64 // 0 in the clean prefix
	Clean, Active          bool
}

// Segments returns the segments in the order of their offsets.
func (l *Log) Segments() []SegmentInfo {
	var list []SegmentInfo
	for _, s := range l.view.Load().all() {
		info := SegmentInfo{
			BaseOffset:   s.base,
			NextOffset:   s.next,
			Size:         s.size,
			MaxTimestamp: s.maxTimestamp,
			Clean:        s.clean,
			Active:       s.active,
		}
		if !s.clean {
			info.FirstIndex, info.LastIndex = s.firstIndex, s.lastIndex()
		}
		list = append(list, info)
	}
	return list
}
