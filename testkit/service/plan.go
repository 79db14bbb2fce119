package service

import (
	"cmp"
	"fmt"
	"slices"
	"strconv"
	"strings"

	"github.com/oncelog/oncelog/broker/fault"
)

// A trial is one fault of each_fault.
type trial struct {
	name    string   // stays the same from run to run, so that a test can skip or select it
	words   string   // what happens, as a sentence without its period
	rules   []string // each must hit once
	crashes bool
	// handler is the topic that the service writes only after the first rule has hit, and for which the second rule is; or "".
	handler string
}

// then separates the two parts of the name of a trial with a handler.
const then = ", then "

// planOf returns the trials of the steps in their order: first those without a crash, and within each part by name. The order in
// which requests arrive differs from run to run.
func planOf(steps []step) (plan []trial) {
	for _, s := range steps {
		plan = append(plan, s.trials()...)
	}
	rank := func(t trial) int {
		if t.crashes {
			return 1
		}
		return 0
	}
	slices.SortStableFunc(plan, func(a, b trial) int { return cmp.Or(rank(a)-rank(b), cmp.Compare(a.name, b.name)) })
	return plan
}

// trials returns the faults of s.
func (s step) trials() []trial {
	switch s.kind {
	case write:
		return []trial{s.lostResponse(), s.rejected(), s.crashBefore(), s.crashAfter()}
	case writeUnanswered:
		return []trial{s.rejected(), s.crashBefore()}
	case commit:
		return []trial{s.redelivered("error code=UNKNOWN_MEMBER_ID", "removed the service from its group"), s.crashBefore(), s.crashAfter()}
	case commitTransaction: // the offsets count only with the EndTxn, which has the crashes
		return []trial{s.redelivered("error code=ILLEGAL_GENERATION", "rejected it, as after a rebalance")}
	case acknowledgement:
		return []trial{s.redelivered("drop", "lost it with its connection"), s.crashBefore(), s.crashAfter()}
	}
	return []trial{s.crashBefore(), s.crashAfter()}
}

func (s step) lostResponse() trial {
	return trial{
		name:  "lose response to " + s.name(),
		words: fmt.Sprintf("the broker stored %s, but the response was lost", s.words()),
		rules: []string{"lose-response " + s.match()},
	}
}

func (s step) rejected() trial {
	return trial{
		name:  "reject " + s.name(),
		words: fmt.Sprintf("the broker rejected %s with %s, which clients do not retry", s.words(), fault.Rejection),
		rules: []string{"error code=" + fault.Rejection + " " + s.match()},
	}
}

func (s step) redelivered(act, effect string) trial {
	return trial{
		name:  "redeliver " + s.input(),
		words: fmt.Sprintf("at %s, the broker %s, so the records came again", s.words(), effect),
		rules: []string{act + " " + s.match()},
	}
}

func (s step) crashBefore() trial {
	return trial{
		name:    "crash before " + s.name(),
		words:   fmt.Sprintf("the service was killed before %s reached the broker, and was started again", s.words()),
		rules:   []string{"drop then=crash " + s.match()},
		crashes: true,
	}
}

func (s step) crashAfter() trial {
	return trial{
		name:    "crash after " + s.name(),
		words:   fmt.Sprintf("the service was killed just after the broker had stored %s, and was started again", s.words()),
		rules:   []string{"lose-response then=crash " + s.match()},
		crashes: true,
	}
}

// withHandler returns the trials that repeat t, and also break the write to a topic that the service makes only after t.
func (t trial) withHandler(topic string) (trials []trial) {
	handling := step{kind: write, topic: topic}
	for _, second := range []trial{handling.rejected(), handling.crashBefore()} {
		trials = append(trials, trial{
			name:    t.name + then + second.name,
			words:   t.words + ". Then " + second.words,
			rules:   slices.Concat(t.rules, second.rules),
			crashes: t.crashes || second.crashes,
			handler: topic,
		})
	}
	return trials
}

// find returns the trial with the given name, which is one of the plan, or repeats one of these for a handler.
func find(plan []trial, name string) (trial, bool) {
	first, second, hasHandler := strings.Cut(name, then)
	if hasHandler {
		base, found := find(plan, first)
		if !found {
			return trial{}, false
		}
		plan = base.withHandler(second[strings.LastIndex(second, " ")+1:])
	}
	i := slices.IndexFunc(plan, func(t trial) bool { return t.name == name })
	if i < 0 {
		return trial{}, false
	}
	return plan[i], true
}

// name returns s for the name of a trial.
func (s step) name() string {
	switch {
	case s.isWrite():
		return "write " + s.topic
	case s.kind == acknowledgement:
		return "acknowledge " + s.input()
	case s.kind == endTransaction:
		return "end transaction" + s.ids(" ")
	}
	return "commit " + s.input()
}

// words returns s for a sentence.
func (s step) words() string {
	switch {
	case s.isWrite():
		return "a write to " + s.topic
	case s.kind == acknowledgement:
		return "an acknowledgement of " + s.input()
	case s.kind == endTransaction:
		return "the end of a transaction" + s.ids(" of ")
	}
	return "a commit of " + s.input()
}

// ids returns the pattern for the transactional IDs of s behind a prefix, or "" if it matches all.
func (s step) ids(prefix string) string {
	if s.transactions == "*" {
		return ""
	}
	return prefix + s.transactions
}

func (s step) input() string {
	if s.group == "" {
		return s.topic
	}
	return s.topic + " for group " + s.group
}

// match returns the keys of a rule that select the requests of s.
func (s step) match() string {
	keys := "topic=" + s.topic
	if s.group != "" {
		keys += " group=" + strconv.Quote(s.group)
	}
	switch s.kind {
	case write, writeUnanswered:
		return "api=Produce " + keys
	case commit, commitAssigned:
		return "api=OffsetCommit idle=no " + keys
	case commitTransaction:
		return "api=TxnOffsetCommit " + keys
	case acknowledgement:
		return "api=ShareFetch,ShareAcknowledge acknowledges=yes " + keys
	}
	return "api=EndTxn txid=" + strconv.Quote(s.transactions)
}
