package judge

import (
	"slices"

	"github.com/oncelog/oncelog/broker/fault"
	"github.com/oncelog/oncelog/cmd/oncelog/internal/try/story"
	"github.com/oncelog/oncelog/protocol"
)

// serviceMistakes are the mistakes of programs that use other services than Kafka, or get their input from elsewhere.
var serviceMistakes = map[string]mistake{
	"no-idempotency-key": {
		"The program repeated a call, and there was no Idempotency-Key, so the service could not recognize the second one.",
		"Send an Idempotency-Key that you derive from the record, such as its id. A table of processed ids cannot prevent this.", 0,
	},
	"key-changed-after-restart": {
		"The program processed the record again, and its Idempotency-Key changed after the restart.",
		"Derive the key from the record, such as its id, so that each start of the program sends the same one.", 0,
	},
	"key-changed-on-retry": {
		"The program repeated a call with another Idempotency-Key.",
		"Derive the key from the record, such as its id, so that each attempt sends the same one.", 0,
	},
	"batch-key-changed": {
		"The program sent the record again in a batch with another Idempotency-Key.",
		"Give each record its own key. A batch can hold other records when it is read again.", 0,
	},
	"stale-overwrite": {
		"An instance was paused and lost its partition. When it went on, it wrote its result after those of the new owner.",
		"Store the record's offset or version with the result, and update only if the stored one is lower.", 0,
	},
	"dead-letter-failed": {
		"The write to a retry or dead-letter topic failed, and the program committed the record's offset anyway.",
		"Wait for the result of that write, too. If it failed, stop or try again before you commit the offset.", 0,
	},
	"overtaken-in-retry-topic": {
		"While the record was in a retry topic, the program processed another one with its key. It then committed the first without a result.",
		"A retry topic changes the order. If the program skips older versions, retry in place, or hold back the later records of the key.", 0,
	},
	"key-reused": {
		"The program sent the Idempotency-Key of another record, so the service dropped the call.",
		"Derive the key from the record, such as its id, and not from a counter.", 0,
	},
	"ignores-service-error": {
		"A request to a service failed, and the program treated the record as done without its result.",
		"Retry until the request succeeds, or exit before the record is committed, marked or accepted.", 0,
	},
	"dropped-from-retry-topic": {
		"The program wrote the record to another topic, read it from there, and committed it without a result.",
		"If the last attempt fails too, write the record to a dead-letter topic. " +
			"If that topic is one, and the program only logs its records, name it with --dead-letter-topic.", 0,
	},
	"committed-in-outage": {
		"The work on the record failed, and the program had committed its offset when it ended.",
		"Commit an offset only when the result is stored. To try a record again later, write it to a retry topic first.", 0,
	},
	"marked-before-work": {
		"The program got the record again and skipped it: it marks a record as processed before the work is done.",
		"Store the mark and the result in one transaction. Or mark after the work: then records can be processed twice, but none is lost.", 0,
	},
	"retry-not-idempotent": {
		"The response to a request was lost after the service had applied it, and the program did the work again.",
		"Make the work idempotent: store the record's id under a unique key in the same transaction, and skip the record if it is there.", 0,
	},
	"check-then-write": {
		"Two instances worked on the record at the same time, and the first one had checked for a duplicate before the second one wrote.",
		"Let the database decide: a unique key, a locked row or a conditional update, in the same transaction as the result.", 0,
	},
	markedBeforeSend: {
		"Either the program marks a record as sent before the broker has acknowledged it, or the record is still claimed.",
		"If it is marked too early, mark it after the acknowledgement. If it waits for a lease or a backoff, it is not lost: " +
			"shorten that time for the try, and use a --quiet that is longer.", 0,
	},
	"marked-after-send": {
		"The program sends a record and marks it as sent in two steps, so it sends the record again after a restart.",
		"An outbox cannot prevent this. Let the consumers drop duplicates by the record's id, for example with an inbox table.", 0,
	},
	"responds-before-stored": {
		"The program responds with 2xx before the record is stored.",
		"Respond only after the broker has acknowledged the record, or the database has committed it. Otherwise respond with 5xx. " +
			"With an outbox, mark a record as sent only after the acknowledgement.", 0,
	},
	"request-marked-before-work": {
		"The first request for the record failed halfway, and the program accepted the second one without doing the rest.",
		"Store the Idempotency-Key, the result and the record to send in one transaction, and send it from there: an outbox.", 0,
	},
	"request-repeated": {
		"The caller got no 2xx and posted the record again, and the program took it for a new one.",
		"Store the Idempotency-Key or the record's id together with the result, or let the consumers drop duplicates.", 0,
	},
	"stops-at-duplicate": {
		"The program fails at a record that it gets a second time, and so never commits it.",
		"Treat a duplicate as success, and commit its offset. In SQL, catch the error of the unique key, or use ON CONFLICT DO NOTHING.", 0,
	},
	"stops": {
		"The program does not get past the record, although the failure has ended and it was restarted.",
		"Find what the failure has left behind, such as a lock or a half-done change. " +
			"If the program only needs longer, as for a lock that expires, use a longer --quiet.", 0,
	},
}

// doubledOutside returns the name of the programming mistake, such as "request-repeated", that duplicated the record
// key, if it involves a database, --post or an outbox. Otherwise it returns "".
func (e *Observation) doubledOutside(key, effect string) string {
	lostResponse := slices.ContainsFunc(e.Story, func(l story.Line) bool {
		return l.API == story.APIRequest && l.Act == fault.LoseAnswer &&
			!l.Hangs
	})
	hasOutbox := e.Remembers || e.Posted || e.relays(key, effect)
	switch {
	case e.Posted && e.redelivered(key):
		return "request-repeated"
	case hasOutbox && (e.wasInterrupted() || e.serviceFailed()) && (len(e.writes(key)) > 1 || len(e.Outputs) == 0):
		return "marked-after-send"
	case e.checkedBeforePause() && e.has(func(l *story.Line) bool { return l.Change == story.Paused }):
		return "check-then-write"
	case lostResponse && !e.redelivered(key):
		return "retry-not-idempotent"
	}
	return ""
}

// relays reports whether a relay writes the topic, and the program has stored the record outside Kafka as it does without a failure.
func (e *Observation) relays(key, topic string) bool {
	return slices.Contains(e.Relayed, topic) && slices.ContainsFunc(e.Usual, func(y Yield) bool {
		return !slices.Contains(e.Outputs, y.Effect) && y.Counts[key] > 0 && CountIn(e.Yields, y.Effect, key) == y.Counts[key]
	})
}

// checkedBeforePause reports whether a write of the program under test to a service other than Kafka was held, and an
// earlier request had only read a record, as a check for duplicates does.
func (e *Observation) checkedBeforePause() bool {
	held := slices.IndexFunc(e.Story, func(l story.Line) bool { return l.API == story.APIRequest && l.Act == fault.Hold })
	return held >= 0 && !e.Story[held].ServiceStep().OnlyReads() &&
		slices.ContainsFunc(e.Story[:held], func(l story.Line) bool { return l.Record != "" && l.ServiceStep().OnlyReads() })
}

// keyMistake returns the name of the Idempotency-Key mistake that two calls of one endpoint show for a record in
// w.Doubled, or "". A call with several records is logged under only one of them.
func (e *Observation) keyMistake(w Wrong) string {
	batches := slices.ContainsFunc(e.Usual, func(y Yield) bool { return y.Effect == w.Effect && y.Values == nil })
	for _, key := range w.Doubled {
		before, calls := map[story.Step]*story.Line{}, e.calls(w.Effect, key)
		writes := slices.ContainsFunc(calls, func(l *story.Line) bool { return !l.ServiceStep().OnlyReads() })
		for _, l := range calls {
			switch first := before[l.ServiceStep()]; {
			case first == nil || writes && l.ServiceStep().OnlyReads():
				before[l.ServiceStep()] = l
			case l.IdempotencyKey == "":
				return "no-idempotency-key"
			case l.IdempotencyKey == first.IdempotencyKey:
			case batches:
				return "batch-key-changed"
			case first.Program != calls[len(calls)-1].Program:
				return "key-changed-after-restart"
			default:
				return "key-changed-on-retry"
			}
		}
	}
	return ""
}

// calls returns the successful HTTP calls to service for the record key.
func (e *Observation) calls(service, key string) (all []*story.Line) {
	for i := range e.Story {
		if l := &e.Story[i]; l.API == story.APICall && l.Service == service && l.Record == key && l.OK() {
			all = append(all, l)
		}
	}
	return all
}

// serviceFailed reports whether the injected failure hit a request of the program under test to a service other than Kafka.
func (e *Observation) serviceFailed() bool {
	return slices.ContainsFunc(e.Story, func(l story.Line) bool { return l.Service != "" && l.API != story.APIPost && l.Act != "" })
}

// wasInterrupted reports whether the program under test was killed, interrupted or paused during the run.
func (e *Observation) wasInterrupted() bool {
	return slices.ContainsFunc(e.Story, func(l story.Line) bool {
		return l.Change == story.Killed || l.Change == story.Interrupted || l.Change == story.Paused
	})
}

// deliveries counts how often the program under test received a record with this key, in a fetch or a POST.
func (e *Observation) deliveries(key string) (n int) {
	for i := range e.Story {
		l := &e.Story[i]
		if l.API == story.APIPost && l.Record == key {
			n++
		}
		for _, p := range l.Parts {
			if l.HasRecords() && !protocol.IsChangelog(p.Topic) {
				n += len(slices.DeleteFunc(slices.Clone(p.Keys), func(other string) bool { return other != key }))
			}
		}
	}
	return n
}

// usualDeliveries returns how often the program gets a record with this key without a failure: the number of such
// records in all input topics, at least 1.
func (e *Observation) usualDeliveries(key string) (n int) {
	for _, r := range e.Input {
		if story.Identity(r.Key, r.Value) == key {
			n += max(e.Topics, 1)
		}
	}
	return max(n, 1)
}

// causeOfStop returns the explanation for a program that stopped making progress in the run numbered run. It depends on
// whether the program stopped at a duplicate record.
func (e *Observation) causeOfStop(run int, s *Stop) Cause {
	mayWait := s.Exits == 0 && s.Error == "" && e.has(func(l *story.Line) bool { return l.API == story.APIRequest }) // for a lock
	if s.Duplicate && !mayWait {
		return e.Explain("stops-at-duplicate", run)
	}
	return e.Explain("stops", run)
}
