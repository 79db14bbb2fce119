package replication

import (
	"encoding/binary"
	"errors"
	"fmt"

	"github.com/twmb/franz-go/pkg/kbin"
)

// Sizes and limits of the status call between nodes. docs/internals/format/peer.md describes its encoding.
//
// A query names each group by its topic id and partition. It begins with a head of the same size:
// statusQueryMark, and the number of waiting groups.

const (
	groupIDSize   = 16 + 4
	minStatusSize = 1 + 4 + 4 + 8 + 8 + 1 + 8 + 4 + 2 // without the voters

	maxStatusGroups = 100_000 // in a query that a node accepts
	maxQueryGroups  = 20_000  // in a query that this node sends, so that the response fits in a frame
)

// statusQueryMark begins a query.
var statusQueryMark = [16]byte{0xff, 0xff, 0xff, 0xff, 0xff, 0xff, 0xff, 0xff, 0xff, 0xff, 0xff, 0xff, 0xff, 0xff, 0xff, 0xff}

// The flags of a status.
const (
	statusOpen = 1 << iota
	statusReady
	statusCanVote
	statusForgetful
)

// The flags in the second flag byte of a status.
const (
	statusOffline = 1 << iota
	statusCopying
	statusStranger
	statusBeganEmpty
	statusSettled
	statusBusy
	statusCampaigning
)

// statusResponseMark is the byte that begins a response.
const statusResponseMark = 1 << 7

// A statusQuery is a request for the status of a node's replicas.
type statusQuery struct {
	waiting int // number of leading groups whose replica on the requesting node rejects appends
	groups  []PartitionID
}

func (q statusQuery) encode(b []byte) []byte {
	b = binary.BigEndian.AppendUint32(append(b, statusQueryMark[:]...), uint32(q.waiting))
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
	if len(q.groups) == 0 || q.groups[0].TopicID != statusQueryMark {
		return statusQuery{}, errors.New("status query does not begin with its mark")
	}
	return statusQuery{waiting: int(q.groups[0].Partition), groups: q.groups[1:]}, nil
}

func flagIf(set bool, flag byte) byte {
	if set {
		return flag
	}
	return 0
}

// encodeStatuses encodes the response to a status query.
func encodeStatuses(statuses []replicaStatus) []byte {
	be := binary.BigEndian
	b := append(make([]byte, 0, 1+len(statuses)*minStatusSize), statusResponseMark)
	for _, w := range statuses {
		flags := flagIf(w.open, statusOpen) | flagIf(w.ready, statusReady) | flagIf(w.canVote, statusCanVote) |
			flagIf(w.forgetful, statusForgetful)
		b = be.AppendUint32(be.AppendUint32(append(b, flags), uint32(w.leader)), uint32(w.epoch))
		b = be.AppendUint64(be.AppendUint64(b, w.lastTerm), w.lastIndex)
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

// decodeStatuses decodes the response to a query for the status of count replicas.
func decodeStatuses(b []byte, count int) ([]replicaStatus, error) {
	r := kbin.Reader{Src: b}
	if byte(r.Int8()) != statusResponseMark {
		return nil, errors.New("the response to a status query does not begin with its mark")
	}
	statuses := make([]replicaStatus, count)
	for i := range statuses {
		statuses[i] = decodeStatus(&r)
	}
	if !r.Ok() || len(r.Src) > 0 {
		return nil, errStatusLength
	}
	return statuses, nil
}

func decodeStatus(r *kbin.Reader) replicaStatus {
	flags := byte(r.Int8())
	w := replicaStatus{
		open:      flags&statusOpen != 0,
		ready:     flags&statusReady != 0,
		canVote:   flags&statusCanVote != 0,
		forgetful: flags&statusForgetful != 0,
		leader:    r.Int32(),
		epoch:     r.Int32(),
		lastTerm:  uint64(r.Int64()),
		lastIndex: uint64(r.Int64()),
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
