package try

import (
	"slices"
	"time"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/oncelog/oncelog/broker/fault"
	"github.com/oncelog/oncelog/broker/proxy"
	"github.com/oncelog/oncelog/broker/share/delivery"
	"github.com/oncelog/oncelog/cmd/oncelog/internal/try/match"
	"github.com/oncelog/oncelog/cmd/oncelog/internal/try/story"
	"github.com/oncelog/oncelog/protocol"
	"github.com/oncelog/oncelog/protocol/record"
)

// requestLocked decodes the Kafka request m, updates the traffic state with it, and returns its entry for the request
// log. program is the number of the program instance that sent it.
func (t *traffic) requestLocked(program int, m proxy.Message) *story.Line {
	e := m.Event
	l := &story.Line{Ms: t.sinceLocked(), Program: program, API: e.API(), Port: e.Port, Txid: e.TransactionalID,
		EmptyPoll: story.IsPoll(e.API())}
	if len(e.Groups) > 0 {
		l.Group = e.Groups[0]
	}
	if m.Hit != nil {
		l.HitBy(&m.Hit.Rule)
		l.EmptyPoll = false
	}
	t.signLocked("client.id", e.ClientID)
	r, body, err := protocol.ParseRequest(m.Raw)
	if err != nil {
		return l // unreachable: the proxy has already parsed it
	}
	message := kmsg.RequestForKey(r.Key)
	message.SetVersion(r.Version)
	if protocol.Decode(message, body) == nil {
		t.describeLocked(l, message, e.Node)
	}
	if l.API == "Produce" && l.Act == fault.Error {
		markSelected(l, &m.Hit.Rule.Match, *e)
	}
	l.EmptyPoll = t.offsets.noteRequest(l) || l.EmptyPoll
	// A client that looks for its coordinator has something to send. After a lost OffsetCommit, librdkafka can take 20 s to resend it.
	if !l.EmptyPoll || l.API == "FindCoordinator" && !t.offsets.preparesTransaction(program, message) {
		t.busy = time.Now()
	}
	if !story.IsFetch(l.API) || l.Acknowledges() {
		t.countLocked(l)
	}
	return l
}

// markSelected marks the parts of the Produce request l, whose event is e, as failed if an error rule selects them. The
// response decides later, but none comes with acks=0, or if the program ends first.
func markSelected(l *story.Line, rule *fault.Match, e fault.Event) {
	selected := map[story.TopicPartition]bool{}
	for _, p := range e.Parts {
		e.Parts = []fault.Part{p}
		selected[story.At(p.Topic, p.Partition)] = rule.Matches(&e)
	}
	for i, p := range l.Parts {
		l.Parts[i].Failed = selected[story.At(p.Topic, p.Partition)]
	}
}

// describeLocked fills in the request log entry l from the decoded request message, which was sent to the broker node.
// It also records fetch positions, group members and hints at the client library.
func (t *traffic) describeLocked(l *story.Line, message kmsg.Request, node int32) {
	add := func(topic string, id [16]byte, partition int32, offset int64) *story.Part {
		l.Parts = append(l.Parts, story.Part{Topic: t.nameLocked(topic, id), Partition: partition, Offset: offset})
		return &l.Parts[len(l.Parts)-1]
	}
	switch r := message.(type) {
	case *kmsg.ApiVersionsRequest:
		if r.Version >= 3 {
			t.signLocked("software", r.ClientSoftwareName+" "+r.ClientSoftwareVersion)
		}
	case *kmsg.ProduceRequest:
		l.Acks = r.Acks
		l.ProducerID = -1
		for _, topic := range r.Topics {
			for _, p := range topic.Partitions {
				part := add(topic.Topic, topic.TopicID, p.Partition, 0)
				if b, err := record.Peek(p.Records); err == nil {
					l.ProducerID = b.ProducerID()
					part.Batch = t.numberedLocked(b)
				}
				t.recordsLocked(part, p.Records, t.inputOf)
				part.Offset = -1 // the broker assigns the offsets
				t.written += part.Records
			}
		}
	case *kmsg.OffsetCommitRequest:
		for _, topic := range r.Topics {
			for _, p := range topic.Partitions {
				add(topic.Topic, topic.TopicID, p.Partition, p.Offset)
			}
		}
	case *kmsg.TxnOffsetCommitRequest:
		l.NoGeneration = r.Version < 3 || r.Generation < 0
		for _, topic := range r.Topics {
			for _, p := range topic.Partitions {
				add(topic.Topic, topic.TopicID, p.Partition, p.Offset)
			}
		}
	case *kmsg.OffsetFetchRequest:
		t.offsetFetchLocked(l, r)
	case *kmsg.ListOffsetsRequest:
		for _, topic := range r.Topics {
			for _, p := range topic.Partitions {
				add(topic.Topic, [16]byte{}, p.Partition, p.Timestamp)
			}
		}
	case *kmsg.EndTxnRequest:
		l.Abort, l.TV1 = !r.Commit, r.Version < 5
	case *kmsg.FetchRequest:
		l.Uncommitted = r.IsolationLevel == 0
		for _, topic := range r.Topics {
			for _, p := range topic.Partitions {
				at := story.At(t.nameLocked(topic.Topic, topic.TopicID), p.Partition)
				t.instances[l.Program].positions[at] = p.FetchOffset
			}
		}
	case *kmsg.ConsumerGroupHeartbeatRequest:
		t.heartbeatLocked(l, r.MemberEpoch, member{l.Group, r.MemberID, r.InstanceID, false})
	case *kmsg.ShareGroupHeartbeatRequest:
		t.heartbeatLocked(l, r.MemberEpoch, member{l.Group, r.MemberID, nil, true})
	case *kmsg.ShareFetchRequest:
		t.shareFetchLocked(l, node, r)
	case *kmsg.ShareAcknowledgeRequest:
		for _, topic := range r.Topics {
			for _, p := range topic.Partitions {
				for _, b := range p.AcknowledgementBatches {
					t.acknowledgedLocked(l, topic.TopicID, p.Partition, delivery.Ack{First: b.FirstOffset, Last: b.LastOffset, Types: b.AcknowledgeTypes})
				}
			}
		}
	case *kmsg.JoinGroupRequest:
		l.Joins = true
		for _, p := range r.Protocols {
			t.signLocked("assignor", p.Name)
		}
		t.session = int(r.SessionTimeoutMillis)
		t.joinedLocked(l, member{l.Group, r.MemberID, r.InstanceID, false})
	}
}

// offsetFetchLocked records which topics the groups of an instance read: a member requests their offsets before it fetches.
func (t *traffic) offsetFetchLocked(l *story.Line, r *kmsg.OffsetFetchRequest) {
	reads := t.instances[l.Program].reads
	for _, topic := range r.Topics {
		reads[groupTopic{r.Group, topic.Topic}] = true
	}
	for _, group := range r.Groups {
		for _, topic := range group.Topics {
			reads[groupTopic{group.Group, t.nameLocked(topic.Topic, topic.TopicID)}] = true
		}
	}
}

// heartbeatLocked records a heartbeat of m, a member of a KIP-848 group or a share group. Epoch 0 means that it joins.
func (t *traffic) heartbeatLocked(l *story.Line, epoch int32, m member) {
	l.Joins = epoch == 0
	if l.Joins {
		t.session = max(t.session, consumerSession)
		t.joinedLocked(l, m)
	}
	l.EmptyPoll = l.EmptyPoll && epoch > 0
}

func (t *traffic) nameLocked(name string, id [16]byte) string {
	if name == "" {
		return t.topics[id]
	}
	return name
}

// joinedLocked records that the program instance that sent the request l is the group member m, and reports whether
// that member is new.
func (t *traffic) joinedLocked(l *story.Line, m member) (isNew bool) {
	of := t.instances[l.Program]
	isNew = m.id != "" && !slices.ContainsFunc(of.members, func(known member) bool { return known.id == m.id })
	if isNew {
		of.members = append(of.members, m)
	}
	return isNew
}

// recordsLocked adds the record count and the keys of the encoded batches to part, and sets its offset if that is
// unset. It skips control batches. inputOf may be nil.
func (t *traffic) recordsLocked(part *story.Part, batches []byte, inputOf inputFinder) {
	for len(batches) > 0 {
		b, err := record.Peek(batches)
		if err != nil {
			return // the last batch of a response may be truncated
		}
		batches = batches[b.Size():]
		if b.IsControl() {
			continue
		}
		if part.Records == 0 && part.Offset < 0 {
			part.Offset = b.BaseOffset()
		}
		part.Records += int(b.Count())
		for r, err := range b.Records(&t.decoding) {
			if err != nil || len(part.Keys) == t.maxKeys {
				break
			}
			if r.Offset > part.Offset+int64(len(part.Keys)) {
				if part.Offsets == nil {
					part.Offsets = map[int]int64{}
				}
				part.Offsets[len(part.Keys)] = r.Offset
			}
			name := story.Identity(r.Key, t.secrets.HideBytes(r.Value))
			if inputOf != nil {
				if input := t.secrets.Hide(inputOf(part.Topic, r.Key, r.Value)); input != "" && !story.Mentions(name, input) {
					if part.Inputs == nil {
						part.Inputs = map[int]string{}
					}
					part.Inputs[len(part.Keys)] = input
				}
			}
			part.Keys = append(part.Keys, name)
		}
	}
}

// An inputFinder returns the key of the input record that a record written to topic belongs to, or "".
type inputFinder func(topic string, key, value []byte) string

// findInputsWith makes the story name the input record of each written record, as m finds it at the places of the topics.
func (t *traffic) findInputsWith(m *match.Matcher, places map[string]match.Place) {
	t.mu.Lock()
	defer t.mu.Unlock()
	t.inputOf = func(topic string, key, value []byte) string {
		place := places[topic]
		switch {
		case m.Open || place.OwnKeys:
		case place.IsZero():
			if input, found := m.Record(key, value); found {
				return input
			}
		default:
			if inputs := m.At(place, match.Result{Key: string(key), Text: string(value)}); len(inputs) > 0 {
				return inputs[0]
			}
		}
		return ""
	}
}

// maxKeys limits the keys that are listed for one partition in one request, except in a run with a backlog.
const maxKeys = 100

// responseLocked decodes the Kafka response m, adds its records and error codes to l, the log entry of its request, and
// updates the traffic state.
func (t *traffic) responseLocked(l *story.Line, m proxy.Message) {
	response := kmsg.ResponseForKey(m.Event.Key)
	response.SetVersion(m.Event.Version)
	_, body, err := protocol.ParseResponse(m.Event.Key, m.Event.Version, m.Raw)
	if err != nil || protocol.Decode(response, body) != nil {
		return // such as a rejected ApiVersions request
	}
	switch r := response.(type) {
	case *kmsg.FetchResponse:
		for _, topic := range r.Topics {
			for _, p := range topic.Partitions {
				part := story.Part{Topic: t.nameLocked(topic.Topic, topic.TopicID), Partition: p.Partition, Offset: -1}
				t.recordsLocked(&part, p.RecordBatches, nil)
				if part.Records > 0 {
					l.Parts = append(l.Parts, part)
				}
			}
		}
		if len(l.Parts) > 0 {
			l.EmptyPoll = false
			t.countLocked(l)
		}
	case *kmsg.ProduceResponse:
		t.producedLocked(l, r)
	case *kmsg.MetadataResponse:
		for _, topic := range r.Topics {
			if topic.Topic == nil {
				continue
			}
			t.topics[topic.TopicID] = *topic.Topic
			if topic.ErrorCode == kerr.UnknownTopicOrPartition.Code {
				t.missing = append(t.missing, *topic.Topic)
				t.missingAtWork[*topic.Topic] = t.working
				t.busy = time.Now()
			}
		}
	case *kmsg.ConsumerGroupHeartbeatResponse:
		l.Rebalances = r.Assignment != nil
		l.EmptyPoll = l.EmptyPoll && !l.Rebalances
		if r.MemberID != nil {
			t.joinedLocked(l, member{l.Group, *r.MemberID, nil, false})
		}
	case *kmsg.ShareGroupHeartbeatResponse:
		l.Rebalances = r.Assignment != nil
		l.EmptyPoll = l.EmptyPoll && !l.Rebalances
	case *kmsg.ShareFetchResponse:
		t.shareFetchedLocked(l, m.Event.Node, r)
	case *kmsg.JoinGroupResponse:
		joined := member{l.Group, r.MemberID, nil, false}
		isNew := t.joinedLocked(l, joined)
		if isNew && l.Act == fault.LoseAnswer {
			of := t.instances[l.Program]
			of.unaware = append(of.unaware, joined)
		}
	}
	l.Codes = slices.DeleteFunc(proxy.ErrorCodes(response), func(code string) bool { return code == "NONE" })
	if timedOut := kerr.RequestTimedOut.Message; l.AtResponse && !slices.Contains(l.Codes, timedOut) {
		l.Codes = append(l.Codes, timedOut) // The error of plan.TimedOut for a whole request replaces the response only after this.
	}
	if story.IsHeartbeat(l.API) && len(l.Codes) > 0 {
		l.EmptyPoll = false
	}
	t.offsets.noteResponse(l)
}
