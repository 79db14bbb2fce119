package replication

import (
	"encoding/binary"
	"errors"
	"fmt"

	"github.com/twmb/franz-go/pkg/kbin"
)

// Sizes and limits of the status call between nodes. docs/internals/format/peer.md describes its encoding.
//
// A query names each group by its topic id and partition. To request the long form of the
// response, it begins with a group that does not exist, longFormID. An earlier release
// responds that this group is not open, and uses the short form for the others.

const (
	groupIDSize     = 16 + 4
	shortStatusSize = 1 + 4 + 4 + 8 + 8

	maxStatusGroups = 100_000 // in a query that a node accepts
	maxQueryGroups  = 20_000  // in a query that this node sends, so that the long response fits in a frame
)

// longFormID cannot be a topic's id, because its version and variant are not those of a valid UUID.
var longFormID = [16]byte{0xff, 0xff, 0xff, 0xff, 0xff, 0xff, 0xff, 0xff, 0xff, 0xff, 0xff, 0xff, 0xff, 0xff, 0xff, 0xff}

// The flags of a status.
const (
	statusOpen = 1 << iota
	statusReady
	statusCanVote
	statusForgetful
)

// The additional flags of the long form.
const (
	statusOffline = 1 << iota
	statusCopying
	statusStranger
	statusBeganEmpty
	statusSettled
	statusBusy
	statusCampaigning
)

// statusLongForm is the byte that begins a long response. The flags that begin a short one never have this value.
const statusLongForm = 1 << 7

// A statusQuery is a request for the status of a node's replicas.
type statusQuery struct {
	long    bool
	waiting int // number of leading groups whose replica on the requesting node rejects appends
	groups  []PartitionID
}

func (q statusQuery) encode(b []byte) []byte {
	if q.long {
		b = binary.BigEndian.AppendUint32(append(b, longFormID[:]...), uint32(q.waiting))
	}
	for _, id := range q.groups {
		b = binary.BigEndian.AppendUint32(append(b, id.TopicID[:]...), uint32(id.Partition))
	}
	return b
}

func decodeStatusQuery(b []byte) (q statusQuery, err error) {
	if len(b)%groupIDSize != 0 || len(b)/groupIDSize > maxStatusGroups {
		return q, fmt.Errorf("status query has %d bytes; it must have %d for each of at most %d groups", len(b), groupIDSize, maxStatusGroups)
	}
	for ; len(b) > 0; b = b[groupIDSize:] {
		q.groups = append(q.groups, PartitionID{TopicID: [16]byte(b), Partition: int32(binary.BigEndian.Uint32(b[16:]))})
	}
	if len(q.groups) > 0 && q.groups[0].TopicID == longFormID {
		return statusQuery{long: true, waiting: int(q.groups[0].Partition), groups: q.groups[1:]}, nil
	}
	return q, nil
}

func flagIf(set bool, flag byte) byte {
	if set {
		return flag
	}
	return 0
}

// encodeStatuses encodes the response to a status query, in the long form or in the short form of earlier releases.
func encodeStatuses(statuses []replicaStatus, long bool) []byte {
	be := binary.BigEndian
	b := make([]byte, 0, len(statuses)*shortStatusSize)
	if long {
		b = append(b, statusLongForm)
	}
	for _, w := range statuses {
		flags := flagIf(w.open, statusOpen) | flagIf(w.ready, statusReady) | flagIf(w.canVote, statusCanVote) |
			flagIf(w.forgetful, statusForgetful)
		b = be.AppendUint32(be.AppendUint32(append(b, flags), uint32(w.leader)), uint32(w.epoch))
		b = be.AppendUint64(be.AppendUint64(b, w.lastTerm), w.lastIndex)
		if !long {
			continue
		}
		b = append(b, flagIf(w.offline, statusOffline)|flagIf(w.copying, statusCopying)|flagIf(w.stranger, statusStranger)|
			flagIf(w.beganEmpty, statusBeganEmpty)|flagIf(w.settled, statusSettled)|
			flagIf(w.busy, statusBusy)|flagIf(w.campaigning, statusCampaigning))
		b = be.AppendUint32(be.AppendUint64(b, w.term), w.generation)
		b = be.AppendUint16(b, uint16(len(w.voters)))
		for _, v := range w.voters {
			b = be.AppendUint32(b, uint32(v))
		}
	}
	return b
}

var errStatusLength = errors.New("the response to a status query has a wrong length")

// decodeStatuses decodes the response to a query for the status of count replicas. It accepts the long form, which the
// query requested, and the short form of earlier releases.
func decodeStatuses(b []byte, count int) ([]replicaStatus, error) {
	r := kbin.Reader{Src: b}
	long := byte(r.Int8()) == statusLongForm
	if !long {
		r.Span(shortStatusSize - 1) // skip the rest of the status of longFormID
	}
	statuses := make([]replicaStatus, count)
	for i := range statuses {
		statuses[i] = decodeStatus(&r, long)
	}
	if !r.Ok() || len(r.Src) > 0 {
		return nil, errStatusLength
	}
	return statuses, nil
}

func decodeStatus(r *kbin.Reader, long bool) replicaStatus {
	flags := byte(r.Int8())
	w := replicaStatus{
		open:      flags&statusOpen != 0,
		ready:     flags&statusReady != 0,
		canVote:   flags&statusCanVote != 0,
		forgetful: flags&statusForgetful != 0,
		short:     !long,
		leader:    r.Int32(),
		epoch:     r.Int32(),
		lastTerm:  uint64(r.Int64()),
		lastIndex: uint64(r.Int64()),
	}
	if !long {
		w.term = max(uint64(max(w.epoch, 0)), w.lastTerm)
		w.forgetful = w.forgetful || !w.canVote
		return w
	}
	flags = byte(r.Int8())
	w.offline = flags&statusOffline != 0
	w.copying = flags&statusCopying != 0
	w.stranger = flags&statusStranger != 0
	w.beganEmpty = flags&statusBeganEmpty != 0
	w.settled = flags&statusSettled != 0
	w.busy = flags&statusBusy != 0
	w.campaigning = flags&statusCampaigning != 0
	w.term = uint64(r.Int64())
	w.generation = r.Uint32()
	for n := r.Uint16(); n > 0 && r.Ok(); n-- {
		w.voters = append(w.voters, r.Int32())
	}
	return w
}
