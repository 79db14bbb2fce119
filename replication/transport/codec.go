package transport

import (
	"encoding/binary"
	"fmt"
	"strconv"

	"github.com/hashicorp/raft"
	"github.com/twmb/franz-go/pkg/kbin"
)

// ServerID returns the name of a node in Raft's configurations: its id in decimal.
func ServerID(node int32) raft.ServerID { return raft.ServerID(strconv.Itoa(int(node))) }

// CandidateName returns the name of a node in a vote: its id as 4 big-endian bytes.
func CandidateName(node int32) []byte { return binary.BigEndian.AppendUint32(nil, uint32(node)) }

// RequestHeader returns the Raft RPC header that identifies the node from as the sender. The header is derived from the
// connection, so it is not transmitted.
func RequestHeader(from int32) raft.RPCHeader {
	return raft.RPCHeader{ProtocolVersion: raft.ProtocolVersionMax, ID: []byte(ServerID(from)), Addr: CandidateName(from)}
}

// entrySize is the fixed size of an entry of an append: index (8 bytes), term (8), type (1), length of the extensions
// (1) and length of the data (4). The extensions and the data follow their lengths.
const entrySize = 8 + 8 + 1 + 1 + 4

// encode serializes a Raft request, and returns its frame kind and the body as a list of parts. Entry data and snapshot
// content are referenced, not copied.
func encode(request any) (kind, [][]byte, error) {
	be := binary.BigEndian
	switch r := request.(type) {
	case *raft.AppendEntriesRequest:
		return kindAppend, encodeAppend(r), nil
	case *raft.RequestVoteRequest:
		b := be.AppendUint64(be.AppendUint64(be.AppendUint64(nil, r.Term), r.LastLogIndex), r.LastLogTerm)
		return kindVote, [][]byte{putBool(b, r.LeadershipTransfer)}, nil
	case *raft.RequestPreVoteRequest:
		b := be.AppendUint64(be.AppendUint64(be.AppendUint64(nil, r.Term), r.LastLogIndex), r.LastLogTerm)
		return kindPreVote, [][]byte{b}, nil
	case *raft.TimeoutNowRequest:
		return kindTimeoutNow, nil, nil
	case *Install:
		b := be.AppendUint64(be.AppendUint64(be.AppendUint64(nil, r.Term), r.LastLogIndex), r.LastLogTerm)
		b = be.AppendUint64(b, r.ConfigurationIndex)
		b = be.AppendUint32(b, uint32(len(r.Configuration)))
		return kindInstall, [][]byte{append(b, r.Configuration...), r.State}, nil
	default:
		return 0, nil, fmt.Errorf("transport: no frame for a %T", request)
	}
}

// Install is raft's InstallSnapshotRequest with the snapshot's own content.
type Install struct {
	raft.InstallSnapshotRequest
	State []byte
}

func encodeAppend(r *raft.AppendEntriesRequest) [][]byte {
	be := binary.BigEndian
	size := 4*8 + 4
	for _, e := range r.Entries {
		size += entrySize + len(e.Extensions)
	}
	b := make([]byte, 0, size) // never grown, because the parts point into it
	b = be.AppendUint32(putAppend(b, r), uint32(len(r.Entries)))
	parts := make([][]byte, 0, 1+2*len(r.Entries))
	from := 0
	for _, e := range r.Entries {
		b = be.AppendUint64(be.AppendUint64(b, e.Index), e.Term)
		b = append(b, byte(e.Type), byte(len(e.Extensions)))
		b = append(b, e.Extensions...)
		b = be.AppendUint32(b, uint32(len(e.Data)))
		if len(e.Data) > 0 {
			parts = append(parts, b[from:], e.Data)
			from = len(b)
		}
	}
	return append(parts, b[from:])
}

// putAppend appends the fixed fields of an AppendEntries request to b: term, previous index, previous term and commit
// index. readAppend decodes them.
func putAppend(b []byte, r *raft.AppendEntriesRequest) []byte {
	be := binary.BigEndian
	return be.AppendUint64(be.AppendUint64(be.AppendUint64(be.AppendUint64(b, r.Term), r.PrevLogEntry), r.PrevLogTerm), r.LeaderCommitIndex)
}

func readAppend(r *reader, h raft.RPCHeader) *raft.AppendEntriesRequest {
	return &raft.AppendEntriesRequest{
		RPCHeader:         h,
		Term:              r.uint64(),
		PrevLogEntry:      r.uint64(),
		PrevLogTerm:       r.uint64(),
		LeaderCommitIndex: r.uint64(),
	}
}

func putBool(b []byte, v bool) []byte {
	if v {
		return append(b, 1)
	}
	return append(b, 0)
}

// A reader decodes the numbers in a frame's body. After a read beyond the end, all reads return zero.
type reader struct{ kbin.Reader }

func readerOf(b []byte) *reader { return &reader{kbin.Reader{Src: b}} }

func (r *reader) byte() byte     { return byte(r.Int8()) }
func (r *reader) uint64() uint64 { return uint64(r.Int64()) }

// end returns an error if the body was too short or has bytes left over. what names the message in the error.
func (r *reader) end(what string) error {
	if !r.Ok() || len(r.Src) > 0 {
		return fmt.Errorf("transport: malformed %s, %d bytes left", what, len(r.Src))
	}
	return nil
}

// decode parses the body of a frame of kind k into the Raft request that the node from sent. The request's entry data
// points into body.
func decode(k kind, from int32, body []byte) (any, error) {
	r := readerOf(body)
	h := RequestHeader(from)
	switch k {
	case kindAppend:
		return decodeAppend(r, h)
	case kindVote:
		out := &raft.RequestVoteRequest{RPCHeader: h, Term: r.uint64(), LastLogIndex: r.uint64(), LastLogTerm: r.uint64()}
		out.LeadershipTransfer = r.byte() == 1
		return out, r.end("vote")
	case kindPreVote:
		out := &raft.RequestPreVoteRequest{RPCHeader: h, Term: r.uint64(), LastLogIndex: r.uint64(), LastLogTerm: r.uint64()}
		return out, r.end("pre-vote")
	case kindTimeoutNow:
		return &raft.TimeoutNowRequest{RPCHeader: h}, r.end("timeout-now")
	case kindInstall:
		out := &Install{}
		out.RPCHeader, out.SnapshotVersion = h, raft.SnapshotVersionMax
		out.Term = r.uint64()
		out.LastLogIndex = r.uint64()
		out.LastLogTerm = r.uint64()
		out.ConfigurationIndex = r.uint64()
		out.Configuration = r.Span(int(r.Uint32()))
		out.State = r.Span(len(r.Src))
		out.Size = int64(len(out.State))
		return out, r.end("snapshot")
	default:
		return nil, fmt.Errorf("transport: no request has kind %d", k)
	}
}

func decodeAppend(r *reader, h raft.RPCHeader) (*raft.AppendEntriesRequest, error) {
	out := readAppend(r, h)
	n := int(r.Uint32())
	if n > len(r.Src)/entrySize {
		return nil, fmt.Errorf("transport: append of %d entries in %d bytes", n, len(r.Src))
	}
	logs := make([]raft.Log, n)
	out.Entries = make([]*raft.Log, n)
	for i := range logs {
		e := &logs[i]
		e.Index = r.uint64()
		e.Term = r.uint64()
		e.Type = raft.LogType(r.byte())
		e.Extensions = r.Span(int(r.byte()))
		e.Data = r.Span(int(r.Uint32()))
		out.Entries[i] = e
	}
	return out, r.end("append")
}

// encodeResponse serializes a Raft response: 8 bytes of term, then the fields of its type. A response to TimeoutNow is empty.
func encodeResponse(response any) ([]byte, error) {
	be := binary.BigEndian
	switch a := response.(type) {
	case *raft.AppendEntriesResponse:
		return putBool(putBool(be.AppendUint64(be.AppendUint64(nil, a.Term), a.LastLog), a.Success), a.NoRetryBackoff), nil
	case *raft.RequestVoteResponse:
		return putBool(be.AppendUint64(nil, a.Term), a.Granted), nil
	case *raft.RequestPreVoteResponse:
		return putBool(be.AppendUint64(nil, a.Term), a.Granted), nil
	case *raft.TimeoutNowResponse:
		return nil, nil
	case *raft.InstallSnapshotResponse:
		return putBool(be.AppendUint64(nil, a.Term), a.Success), nil
	default:
		return nil, fmt.Errorf("transport: no frame for a response of type %T", response)
	}
}

func decodeResponse(k kind, from int32, body []byte) (any, error) {
	r := readerOf(body)
	h := RequestHeader(from)
	switch k {
	case kindAppend, kindHeartbeats:
		return &raft.AppendEntriesResponse{
			RPCHeader:      h,
			Term:           r.uint64(),
			LastLog:        r.uint64(),
			Success:        r.byte() == 1,
			NoRetryBackoff: r.byte() == 1,
		}, r.end("response to an append")
	case kindVote:
		return &raft.RequestVoteResponse{RPCHeader: h, Term: r.uint64(), Granted: r.byte() == 1}, r.end("response to a vote")
	case kindPreVote:
		return &raft.RequestPreVoteResponse{RPCHeader: h, Term: r.uint64(), Granted: r.byte() == 1}, r.end("response to a pre-vote")
	case kindTimeoutNow:
		return &raft.TimeoutNowResponse{RPCHeader: h}, r.end("response to timeout-now")
	case kindInstall:
		return &raft.InstallSnapshotResponse{RPCHeader: h, Term: r.uint64(), Success: r.byte() == 1}, r.end("response to a snapshot")
	default:
		return nil, fmt.Errorf("transport: unknown response kind %d", k)
	}
}
