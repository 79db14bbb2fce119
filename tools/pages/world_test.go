package pages

import (
	"cmp"
	"fmt"
	"slices"
	"strings"
)

// A world has the truth about a lesson: what the learner has done since the page was loaded, and the broker's state and events.
// It takes nothing from the lesson's own facts.
type world struct {
	screen
	acts   []act
	events []brokerEvent
	rules  []faultRule
	state  struct {
		Event int
		Nodes []struct {
			ID       int
			State    string
			Starting bool
		}
		Topics []struct {
			Name       string
			Partitions []partitionLog
		}
		Groups       []groupState
		Transactions []struct {
			State      string
			Partitions []struct{ Topic string }
		}
	}
}

type faultRule struct {
	ID, Rule string
	Hits     int
}

type brokerEvent struct {
	N, Node, Partition, Offset, Deliveries, Seq, Leader             int
	Kind, Topic, Group, Client, State, Action, Forwarded, Delivered string
}

type partitionLog struct {
	Leader, LSO, HW, LEO int
	Batches              []storedBatch
}

type storedBatch struct {
	Base, Epoch      int
	Txn              bool
	Control, Outcome string
	Records          []struct{ Key, Value string }
}

type groupState struct {
	ID, State string
	Members   []struct{ Assignment []struct{} }
	Offsets   []struct{ Partition, Committed int }
}

// An act is a button that the learner has pressed, with what was true just before.
type act struct {
	button
	fields            map[string]field
	step, after       int // the number of completed steps, and of the newest event
	leader, committed int // of the first partition
}

func selected[T any](all []T, keep func(T) bool) []T {
	return slices.DeleteFunc(slices.Clone(all), func(one T) bool { return !keep(one) })
}

// final returns the last element, or the zero value.
func final[T any](all []T) (last T) {
	if len(all) > 0 {
		last = all[len(all)-1]
	}
	return last
}

func (w *world) pressed(actions ...string) []act {
	return selected(w.acts, func(a act) bool { return slices.Contains(actions, a.Action) })
}

func (w *world) own(kind string) []brokerEvent {
	return selected(w.events, func(e brokerEvent) bool { return e.Topic == w.Topic && e.Kind == kind })
}

func (w *world) logsOf(topic string) []partitionLog {
	for _, t := range w.state.Topics {
		if t.Name == topic {
			return t.Partitions
		}
	}
	return nil
}

// log returns a partition of the lesson's topic, or the zero value.
func (w *world) log(partition int) partitionLog {
	if logs := w.logsOf(w.Topic); partition < len(logs) {
		return logs[partition]
	}
	return partitionLog{}
}

func (w *world) group() groupState {
	return final(selected(w.state.Groups, func(g groupState) bool { return g.ID == w.Topic }))
}

// committed returns the group's offset in a partition, or 0.
func (w *world) committed(partition int) int {
	for _, o := range w.group().Offsets {
		if o.Partition == partition {
			return o.Committed
		}
	}
	return 0
}

// running returns the number of consumers or workers that the learner has started and not stopped.
func (w *world) running() int {
	started := w.pressed("consume", "consumeCommitted", "work", "startProcessor", "startTransactional")
	return len(started) - len(w.pressed("stopConsumer", "crash"))
}

// keyPlaces returns the partition of each record, by its key.
func (w *world) keyPlaces() map[string][]int {
	places := map[string][]int{}
	for i, l := range w.logsOf(w.Topic) {
		for _, b := range l.Batches {
			places[b.Records[0].Key] = append(places[b.Records[0].Key], i)
		}
	}
	delete(places, "")
	return places
}

// An attempt is a press of Send, and what became of it.
type attempt struct {
	act
	key, acks, transaction       string
	idempotent, lost, answerLost bool
	stored, recognized           []brokerEvent
}

func (w *world) attempts() (all []attempt) {
	sends := w.pressed("send")
	for i, a := range sends {
		during := func(e brokerEvent) bool { return e.N > a.after && (i == len(sends)-1 || e.N <= sends[i+1].after) }
		one := attempt{
			act: a, key: a.fields["send-key"].Value, acks: a.fields["send-acks"].Value, transaction: a.fields["send-transaction"].Value,
			idempotent: a.fields["send-idempotent"].Value != "false",
			stored:     selected(w.own("append"), during), recognized: selected(w.own("duplicate"), during),
		}
		for _, e := range selected(w.own("fault"), during) {
			one.lost = one.lost || e.Forwarded == "no"
			one.answerLost = one.answerLost || e.Forwarded != "no" && e.Delivered == "no"
		}
		all = append(all, one)
	}
	return all
}

func (w *world) last() attempt { return final(w.attempts()) }

// armed returns the faults that wait for a request to the lesson's topic.
func (w *world) armed() (faults []string) {
	for _, r := range w.rules {
		if words := strings.Fields(r.Rule); r.Hits == 0 && slices.Contains(words, "topic="+w.Topic) {
			faults = append(faults, words[0])
		}
	}
	return faults
}

// open returns the partitions with a record of an open transaction.
func (w *world) open() (partitions []int) {
	for i, l := range w.logsOf(w.Topic) {
		if l.LSO < l.HW {
			partitions = append(partitions, i)
		}
	}
	return partitions
}

// reader returns the press of Read whose consumer still runs, or the zero value.
func (w *world) reader() act {
	if last := final(w.pressed("read", "stopReading")); last.Action == "read" {
		return last
	}
	return act{}
}

func (w *world) readsWith(isolation string) bool {
	return w.reader().fields["read-isolation"].Value == isolation
}

// A processing is the work of a consumer on one record.
type processing struct {
	offset                                        int
	transactional, processed, committed, finished bool // finished: the consumer has finished an earlier record
}

// processings returns the work of the running consumer, and that which each crash has ended.
func (w *world) processings() (now processing, crashed []processing) {
	for _, a := range w.acts {
		switch a.Action {
		case "startProcessor", "startTransactional":
			now = processing{offset: a.committed, transactional: a.Action == "startTransactional"}
		case "command":
			now.processed, now.committed = now.processed || a.Arg == "process", now.committed || a.Arg == "commit"
			if now.processed && now.committed {
				now = processing{offset: now.offset + 1, transactional: now.transactional, finished: true}
			}
		case "crash":
			crashed, now = append(crashed, now), processing{offset: w.committed(0)}
		}
	}
	return now, crashed
}

func (w *world) processing() processing { now, _ := w.processings(); return now }

func (w *world) lastCrash() processing { _, crashed := w.processings(); return final(crashed) }

// results returns how many results of the record at an offset have one of the outcomes.
func (w *world) results(offset int, outcomes ...string) int {
	return len(selected(final(w.logsOf(w.Topic+"-results")).Batches, func(b storedBatch) bool {
		return b.Control == "" && number(final(strings.Fields(b.Records[0].Value))) == offset && slices.Contains(outcomes, b.Outcome)
	}))
}

// available returns the number of records that a worker could take.
func (w *world) available() (n int) {
	for offset := range w.log(0).HW {
		last := final(selected(w.own("delivery"), func(e brokerEvent) bool { return e.Offset == offset }))
		if last.State == "" || last.State == "available" {
			n++
		}
	}
	return n
}

// delivered reports whether the last change of a record in the share group has one of the actions, and the state.
func (w *world) delivered(state string, actions ...string) bool {
	last := final(w.own("delivery"))
	return last.State == state && slices.Contains(actions, last.Action)
}

func (w *world) nodeState(id int) string {
	for _, n := range w.state.Nodes {
		if n.ID == id {
			return n.State
		}
	}
	return ""
}

func (w *world) isStarting(id int) bool { return w.state.Nodes[id-1].Starting }

// failed returns the brokers that are not up.
func (w *world) failed() (ids []int) {
	for _, n := range w.state.Nodes {
		if n.State != "up" {
			ids = append(ids, n.ID)
		}
	}
	return ids
}

func (w *world) hasMajority() bool { return 2*len(w.failed()) < len(w.state.Nodes) }

// newestEvent returns the number of the last event that concerns a lesson or a broker.
func (w *world) newestEvent() int {
	return final(selected(w.events, func(e brokerEvent) bool {
		return (strings.HasPrefix(e.Topic+e.Group, "lesson-") || e.Kind == "broker") && e.Client != "oncelog-console"
	})).N
}

// followBrokers updates the states of the brokers from the events.
func (w *world) followBrokers() {
	states := map[string]string{"started": "up", "resumed": "up", "rejoined": "up", "killed": "down"}
	for _, e := range selected(w.events, func(e brokerEvent) bool { return e.Kind == "broker" && e.N > w.state.Event }) {
		w.state.Nodes[e.Node-1].State = cmp.Or(states[e.State], e.State)
	}
	w.state.Event = final(w.events).N
}

// lastLeader returns the broker that leads the first partition, or that did so last.
func (w *world) lastLeader() int {
	if leader := w.log(0).Leader; leader > 0 {
		return leader
	}
	return final(selected(w.own("leader"), func(e brokerEvent) bool { return e.Leader > 0 })).Leader
}

func (w *world) lastKill() act {
	return final(selected(w.acts, func(a act) bool { return a.Name == "Kill" }))
}

// wasReplaced reports whether another broker became the leader after a kill, before the killed broker had started again.
// Ticks are judged only when no broker is starting, so the killed one can be back by then.
func (w *world) wasReplaced(kill act) bool {
	first := slices.IndexFunc(w.events, func(e brokerEvent) bool {
		isBack := e.Kind == "broker" && e.State == "started" && e.Node == kill.Broker
		isElected := e.Kind == "leader" && e.Topic == w.Topic && e.Leader > 0 && e.Leader != kill.Broker
		return e.N > kill.after && (isBack || isElected)
	})
	return first >= 0 && w.events[first].Kind == "leader"
}

// unsettled returns what the broker or a client still has to do after the learner's last action, or "".
func (w *world) unsettled() string {
	stalls := !w.hasMajority() || slices.ContainsFunc(w.failed(), func(id int) bool { return w.nodeState(id) != "down" })
	switch {
	case w.Ruling > 0:
		return "a change of the fault rules has no response"
	case slices.ContainsFunc(w.Buttons, w.endsRemovedRule):
		return "the page offers to end a rule that has gone"
	case len(w.buttonsFor(move{button: "Remove"})) < len(w.armed()):
		return "the page does not show a rule that waits"
	case stalls:
		return ""
	case slices.ContainsFunc(w.failed(), w.isStarting):
		return "a broker is starting"
	case w.Busy > 0:
		return "a request of the page has no response"
	case w.Topic == "" || len(w.logsOf(w.Topic)) == 0 && len(w.failed()) == 0:
		return "the lesson has no topic"
	case len(w.logsOf(w.Topic)) == 0:
		return ""
	case w.nodeState(w.log(0).Leader) != "up":
		return "the partition has no leader"
	case w.last().acks == "0" && !w.last().lost && len(w.last().stored) == 0:
		return "the record with acks=0 is on its way"
	case slices.ContainsFunc(w.logsOf(w.Topic), isUnread), slices.ContainsFunc(w.logsOf(w.Topic+"-results"), isUnread):
		return fmt.Sprintf("the state lacks records: %+v", w.state.Topics)
	}
	for _, t := range w.state.Transactions {
		if strings.HasPrefix(t.State, "Prepare") {
			return "a transaction is ending"
		}
	}
	return w.unsettledClient()
}

func (w *world) endsRemovedRule(b button) bool {
	return b.Action == "heal" && !slices.ContainsFunc(w.rules, func(r faultRule) bool { return r.ID == b.Arg })
}

func isUnread(l partitionLog) bool {
	return l.HW < l.LEO || len(l.Batches) < l.HW ||
		slices.ContainsFunc(l.Batches, func(b storedBatch) bool { return b.Control == "" && len(b.Records) == 0 })
}

func (w *world) unsettledClient() string {
	group, assigned := w.group(), 0
	for _, m := range group.Members {
		assigned += len(m.Assignment)
	}
	hasWorkers, waits := len(w.pressed("work")) > 0, strings.Contains(w.Clients, "waits for a record")
	switch {
	case len(group.Members) != w.running(), strings.Contains(w.Clients, "joins the group"):
		return "a consumer joins or leaves"
	case hasWorkers && waits && w.available() > 0:
		return "a worker is getting a record"
	case !hasWorkers && w.running() > 0 && (group.State != "Stable" || assigned != len(w.logsOf(w.Topic))):
		return "the group rebalances"
	case !hasWorkers && waits && w.processing().offset < w.log(0).HW:
		return "the consumer is getting a record"
	case w.readsWith("read_committed") && w.reader().fields["read-from"].Value == "beginning" && w.got() < len(readableOf(w.log(0))):
		return "the reader is getting a record"
	}
	if w.running() == 0 || len(w.pressed("consume", "consumeCommitted")) == 0 {
		return ""
	}
	for i, l := range w.logsOf(w.Topic) {
		if records := readableOf(l); len(records) > 0 && w.committed(i) <= final(records).Base {
			return "a consumer is committing"
		}
	}
	return ""
}

// readableOf returns the batches that a read_committed consumer gets.
func readableOf(l partitionLog) []storedBatch {
	return selected(l.Batches, func(b storedBatch) bool { return b.Base < l.LSO && b.Control == "" && b.Outcome != "aborted" })
}

// got returns the number of records that the consumer of the button Read has received.
func (w *world) got() int {
	_, after, _ := strings.Cut(w.Clients, "committed got ")
	count, _, _ := strings.Cut(after, " ")
	return number(count)
}
