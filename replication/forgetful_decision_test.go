package replication

import (
	"encoding/hex"
	"reflect"
	"slices"
	"strings"
	"testing"
	"time"
)

// For each set of responses from the other replicas, decideReadmission returns the expected decision on whether they
// suffice for a replica that may have lost entries to rejoin, with the expected term and leader's last index.
func TestDecideReadmission(t *testing.T) {
	type replies = map[int32]replicaStatus
	three, five := []int32{1, 2, 3}, []int32{1, 2, 3, 4, 5}
	intact := func(term, index uint64, voters ...int32) replicaStatus {
		return replicaStatus{open: true, leader: -1, term: term, lastTerm: min(term, 4), lastIndex: index, voters: voters}
	}
	with := func(w replicaStatus, change func(*replicaStatus)) replicaStatus {
		change(&w)
		return w
	}
	forgetful := func(w replicaStatus) replicaStatus { return with(w, func(w *replicaStatus) { w.forgetful = true }) }
	leads := func(node int32, w replicaStatus) replicaStatus {
		return with(w, func(w *replicaStatus) { w.leader = node })
	}
	offline := with(intact(4, 9, three...), func(w *replicaStatus) { w.offline = true })
	halfCopied := with(forgetful(intact(4, 9, 2)), func(w *replicaStatus) { w.copying = true })
	empty := with(forgetful(intact(1, 1, three...)), func(w *replicaStatus) { w.beganEmpty = true })
	joining := with(forgetful(intact(0, 0)), func(w *replicaStatus) { w.copying = true })
	observer := intact(4, 9, three...)
	settled := with(leads(2, intact(4, 9, 1, 2)), func(w *replicaStatus) { w.settled = true })
	for _, c := range []struct {
		name      string
		replicas  []int32
		replies   replies
		quorum    quorumKind
		term, end uint64
	}{
		{"no response", three, nil, noQuorum, 1, 0},
		{"a leader alone may be deposed", three, replies{2: leads(2, intact(4, 9, three...))}, noQuorum, 4, 9},
		{"both others", three, replies{2: leads(2, intact(4, 9, three...)), 3: intact(4, 7, three...)}, intactMajority, 4, 9},
		{"a later term than the leader's", three, replies{2: leads(2, intact(4, 9, three...)), 3: intact(6, 7, three...)}, intactMajority, 6, 0},
		{"a failed disk is no response", three, replies{2: intact(4, 9, three...), 3: offline}, noQuorum, 4, 0},
		{"one is intact and all respond", three, replies{2: intact(4, 9, three...), 3: empty}, allVoters, 4, 0},
		{"three of five", five, replies{2: intact(4, 9, five...), 3: intact(4, 9, five...), 4: intact(5, 9, five...)}, intactMajority, 5, 0},
		{"two intact of five", five, replies{2: intact(4, 9, five...), 3: intact(4, 9, five...), 4: empty}, noQuorum, 4, 0},
		{"the most complete log names the voters", three, replies{2: intact(4, 9, 2, 4, 5), 3: intact(4, 7, three...)}, noQuorum, 4, 0},
		{"two voters", []int32{1, 2}, replies{2: intact(4, 9, 1, 2)}, allVoters, 4, 0},
		{"two voters that may have become three", three, replies{2: intact(4, 9, 1, 2)}, noQuorum, 4, 0},
		{"two voters whose leader has changed nothing", three, replies{2: settled}, intactMajority, 4, 9},
		{"two voters whose leader is changing them", three, replies{2: leads(2, intact(4, 9, 1, 2))}, noQuorum, 4, 9},
		{
			"only the removed voter has its removal", three,
			replies{2: intact(4, 8, 1, 2, 3, 5), 3: intact(4, 8, 1, 2, 3, 5), 5: intact(4, 9, three...)}, allVoters, 4, 0,
		},
		{
			"only a forgetful replica has the promotion of a voter", five,
			replies{2: intact(4, 7, 1, 2, 3, 4), 3: intact(4, 7, 1, 2, 3, 4), 4: forgetful(intact(4, 9, five...)), 5: intact(4, 8, 1, 2, 3, 4)},
			allVoters, 4, 0,
		},
		{"only the new voter has its promotion", three, replies{2: intact(4, 8, 1, 2), 3: intact(4, 9, three...)}, intactMajority, 4, 0},
		{"it may have the only copy of an entry", three, replies{2: intact(4, 7, three...), 3: intact(4, 9, 1, 2)}, noQuorum, 4, 0},
		{"a new replica of a single voter", []int32{2, 1}, replies{2: leads(2, intact(4, 9, 2))}, intactMajority, 4, 9},
		{"a half-copied log never wins", []int32{1, 2}, replies{2: halfCopied}, noQuorum, 4, 0},
		{"empty replicas wait for the third", three, replies{2: empty}, noQuorum, 1, 0},
		{"empty founders wait for the third", nil, replies{2: empty}, noQuorum, 1, 0},
		{"all founders of a cluster", nil, replies{2: empty, 3: empty}, allVoters, 1, 0},
		{"a voter that joins instead of founding", nil, replies{2: empty, 3: joining}, noQuorum, 1, 0},
		{"founders beside an observer with entries", nil, replies{2: empty, 3: empty, 4: observer}, noQuorum, 1, 0},
		{"one empty founder", nil, nil, noQuorum, 1, 0},
		{"a founder with entries", nil, replies{2: intact(4, 9, three...)}, noQuorum, 4, 0},
	} {
		q := &groupStatus{own: empty, replies: c.replies}
		if d := q.decideReadmission(1, c.replicas); d.quorum != c.quorum || d.term != c.term || d.end != c.end {
			t.Errorf("%s: %+v; want quorum %d, term %d, end %d", c.name, d, c.quorum, c.term, c.end)
		}
	}
}

// A replica reports a loss only if a response shows an election from before the start. The first election of a new cluster can raise
// the terms of two founders before the third has decided.
func TestOnlyAnOlderGroupHasLostRecords(t *testing.T) {
	empty := replicaStatus{
		open: true, leader: -1, forgetful: true, beganEmpty: true, term: 1, lastTerm: 1, lastIndex: 1, voters: []int32{1, 2, 3},
	}
	keptTerm, electing, intact, withEntries := empty, empty, empty, empty
	keptTerm.term = 2
	electing.term, electing.canVote = 2, true
	intact.term, intact.canVote, intact.forgetful = 2, true, false
	withEntries.term, withEntries.lastTerm, withEntries.lastIndex, withEntries.canVote = 2, 2, 5, true
	for name, c := range map[string]struct {
		own, other replicaStatus
		lostTerm   uint64
		isNew      bool
	}{
		"all are empty":                {empty, empty, 0, true},
		"the first election has begun": {empty, electing, 0, true},
		"this replica has kept a term": {keptTerm, electing, 0, false},
		"another has kept a term":      {empty, keptTerm, 0, false},
		"an intact replica has voted":  {empty, intact, 0, false},
		"another has entries":          {empty, withEntries, 0, false},
		"the metadata has a term":      {empty, electing, 9, false},
	} {
		q := &groupStatus{own: c.own, replies: map[int32]replicaStatus{1: c.other, 2: empty}}
		if d := q.decideReadmission(3, nil).above(c.lostTerm); d.quorum != allVoters || d.isNewGroup != c.isNew {
			t.Errorf("%s: %+v, want isNewGroup %t", name, d, c.isNew)
		}
	}
}

// readmissionWait.isOver lets a replica that may have lost entries rejoin with a quorum, and never without
// one. An unclean vote waits for a second query.
func TestNoTimeReplacesAQuorum(t *testing.T) {
	for quorum, want := range map[quorumKind][]bool{
		noQuorum: {false, false, false}, intactMajority: {true, true, true}, allVoters: {false, true, true},
	} {
		var w readmissionWait
		began := time.Now()
		for i, after := range []time.Duration{0, time.Second, time.Hour} {
			if got := w.isOver(readmissionDecision{quorum: quorum}, began.Add(after)); got != want[i] {
				t.Errorf("quorum %d after %v: %t, want %t", quorum, after, got, want[i])
			}
		}
	}
}

// A query for the status of replicas and its response survive encoding, with the bytes that
// brokers exchange in a rolling upgrade. A truncated or overlong response is rejected.
func TestReplicaStatusEncoding(t *testing.T) {
	query := statusQuery{waiting: 1, groups: []PartitionID{{TopicID: [16]byte{1}}, {Partition: 7}}}
	if got, err := decodeStatusQuery(query.encode(nil)); err != nil || !reflect.DeepEqual(got, query) {
		t.Errorf("%+v came as %+v, %v", query, got, err)
	}
	if got, want := hex.EncodeToString(query.encode(nil)[:groupIDSize]), strings.Repeat("ff", 16)+"00000001"; got != want {
		t.Errorf("the query begins with %s, want %s", got, want)
	}
	if _, err := decodeStatusQuery(query.encode(nil)[groupIDSize:]); err == nil {
		t.Error("a query without its mark is accepted")
	}
	full := replicaStatus{
		open: true, canVote: true, ready: true, forgetful: true, offline: true, copying: true, stranger: true,
		beganEmpty: true, settled: true, busy: true, campaigning: true,
		leader: 3, epoch: 7, lastTerm: 6, lastIndex: 1 << 50, term: 8, generation: 2, voters: []int32{3, 1},
	}
	response := encodeStatuses([]replicaStatus{notOpen, full})
	if got, err := decodeStatuses(response, 2); err != nil || !reflect.DeepEqual(got, []replicaStatus{notOpen, full}) {
		t.Errorf("the response came as %+v, %v", got, err)
	}
	const want = "80" + "0f" + "00000003" + "00000007" + "0000000000000006" + "0004000000000000" +
		"7f" + "0000000000000008" + "00000002" + "0002" + "00000003" + "00000001"
	if got := hex.EncodeToString(encodeStatuses([]replicaStatus{full})); got != want {
		t.Errorf("the response is %s, want %s", got, want)
	}
	for n := range len(response) {
		if _, err := decodeStatuses(response[:n], 2); err == nil {
			t.Errorf("%d of %d bytes are accepted", n, len(response))
		}
	}
	if _, err := decodeStatuses(append(slices.Clone(response), 0), 2); err == nil {
		t.Error("a byte too many is accepted")
	}
}
