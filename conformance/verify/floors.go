package verify

import (
	"fmt"
	"maps"
	"slices"
	"time"
)

// figuresOf counts the records, transactions, faults and other work in a history.
func figuresOf(h History) Figures {
	f := Figures{Events: len(h), Faults: make(map[string]int), Recovery: longest(recoveries(h))}
	f.RecoveryOfEach = longest(recoveriesOfEach(h, func(string) bool { return true }))
	events := make(map[Kind]int)
	mishaps := make(map[string]int)
	ends := make(map[string]int) // 1 if started, 2 if the outcome is known
	transfers := make(map[string]bool)
	for _, e := range h.each() {
		f.Took = max(f.Took, e.At)
		events[e.Kind]++
		switch e.Kind {
		case Fault:
			f.Faults[e.Value]++
		case Mishap:
			mishaps[e.Value]++
		case Take:
			switch {
			case e.Deliveries == 0:
				f.Taken++
			case e.Deliveries > 1:
				f.Redelivered++
			}
		case View:
			if e.Source != "" {
				f.Transformed++
			}
		case Send:
			if e.Txn != "" {
				ends[e.Txn] = max(ends[e.Txn], 1)
				transfers[e.Txn] = e.Account != ""
			}
		case Ended:
			ends[e.Txn] = 2
			if e.Commit {
				f.Committed++
				if transfers[e.Txn] {
					f.Transfers++
				}
			} else {
				f.Aborted++
			}
		}
	}
	for _, state := range ends {
		if state == 1 {
			f.Unsure++
		}
	}
	f.Rounds = events[Round]
	f.Kills = events[Kill]
	f.Zombies = events[Zombie]
	f.Acked = events[Ack]
	f.Failed = events[Fail]
	f.Read = events[Read]
	f.Positions = events[Committed]
	f.Delivered = events[Take] - f.Taken
	f.DeadLetters = events[DeadLetter]
	f.Grants = events[Grant]
	f.Polled = events[Poll]
	f.ClientKills = mishaps[ClientKill]
	f.LateCopies = mishaps[LateCopy]
	f.LostAnswers = mishaps[LostAnswer]
	f.Cuts = mishaps[Cut]
	f.ProtocolChanges = mishaps[ProtocolChange]
	return f
}

// missed returns a description of each minimum amount of work in f that the history h, whose totals are got, did not reach.
func missed(h History, f Floors, got Figures) []string {
	var all []string
	want := func(what string, got, want int) {
		if got < want {
			all = append(all, fmt.Sprintf("%d %s, at least %d needed", got, what, want))
		}
	}
	want("rounds", got.Rounds, 1)
	want("committed transactions", got.Committed, f.Committed)
	want("aborted transactions", got.Aborted, f.Aborted)
	want("ended transactions", got.Committed+got.Aborted, f.Transactions)
	want("records through a pipeline", got.Transformed, f.Transformed)
	want("records read while following", got.Read, f.Read)
	want("commits of groups", got.Positions, f.Positions)
	want("producer ids granted", got.Grants, f.Grants)
	faults := 0
	for _, n := range got.Faults {
		faults += n
	}
	want("faults", faults, f.AllFaults)
	want("killed clients", got.ClientKills, f.ClientKills)
	want("zombies", got.Zombies, f.Zombies)
	want("late duplicates", got.LateCopies, f.LateCopies)
	want("lost responses", got.LostAnswers, f.LostAnswers)
	want("connections cut", got.Cuts, f.Cuts)
	want("committed transfers", got.Transfers, f.Transfers)
	want("records read in transactions", got.Polled, f.Polled)
	want("records given to members of a group that changes its protocol", got.Taken, f.Taken)
	want("members that changed their protocol", got.ProtocolChanges, f.ProtocolChanges)
	want("records given to workers of a share group", got.Delivered, f.Delivered)
	want("records given to such workers again", got.Redelivered, f.Redelivered)
	for _, name := range slices.Sorted(maps.Keys(f.Faults)) {
		want("times "+name, got.Faults[name], f.Faults[name])
	}
	round, acked, ended, kills := 0, 0, 0, 0
	finish := func() {
		if round > 0 {
			want(fmt.Sprintf("acknowledged records in round %d", round), acked, f.Acked)
			want(fmt.Sprintf("ended transactions in round %d", round), ended, f.Ended)
			want(fmt.Sprintf("kills in round %d", round), kills, f.Kills)
		}
		acked, ended, kills = 0, 0, 0
	}
	for _, e := range h.each() {
		switch e.Kind {
		case Round:
			finish()
			round++
		case Ack:
			acked++
		case Ended:
			ended++
		case Kill:
			kills++
		case Full:
			all = append(all, fmt.Sprintf("the run ended early, after %v, because its history had as many events as fit in memory; "+
				"lower --duration, or run it with more memory", e.At.Round(time.Second)))
		}
	}
	finish()
	return all
}

// A recovery is the time from a Healed event to the next acknowledgement, or to the event that ended the wait.
type recovery struct {
	of     partition // the partition; zero in the results of recoveries
	others int       // the number of further partitions whose wait has ended in the same way
	at     int       // position of the Healed event
	took   time.Duration
	acked  bool
}

// recoveries returns, for each Healed event, the time until the next acknowledgement. If a fault or the end of the
// history comes first, the recovery ends there with acked false.
func recoveries(h History) (all []recovery) {
	open := -1
	for i, e := range h.each() {
		switch {
		case e.Kind == Healed:
			open = i
		case open >= 0 && (e.Kind == Ack || e.Kind == Fault || i == len(h)-1):
			all = append(all, recovery{at: open, took: e.At - h[open].At, acked: e.Kind == Ack})
			open = -1
		}
	}
	return all
}

// recoveriesOfEach returns, for each Healed event and each partition of a selected topic that was written before it, the time
// until that partition's next acknowledgement. If a Fault, Left or Healed event or the end of the history comes first, the
// partitions that still wait share one recovery, which ends there with acked false.
func recoveriesOfEach(h History, selects func(topic string) bool) (all []recovery) {
	var written []partition     // in the order of their first Send
	rank := map[partition]int{} // the index in written
	healed, awaited := 0, 0     // the first awaited of written wait since the position healed, unless they are in acked
	acked := map[partition]bool{}
	giveUp := func(i int) {
		if first := slices.IndexFunc(written[:awaited], func(p partition) bool { return !acked[p] }); first >= 0 {
			all = append(all, recovery{of: written[first], others: awaited - len(acked) - 1, at: healed, took: h[i].At - h[healed].At})
		}
		awaited = 0
		acked = map[partition]bool{}
	}
	for i, e := range h.each(Send, Ack, Fault, Left, Healed) {
		p := e.partition()
		n, isWritten := rank[p]
		switch {
		case e.Kind == Send && !isWritten && selects(p.topic):
			rank[p] = len(written)
			written = append(written, p)
		case e.Kind == Ack && isWritten && n < awaited && !acked[p]:
			acked[p] = true
			all = append(all, recovery{of: p, at: healed, took: e.At - h[healed].At, acked: true})
		case e.Kind == Fault, e.Kind == Left:
			giveUp(i)
		case e.Kind == Healed:
			giveUp(i)
			healed = i
			awaited = len(written)
		}
	}
	giveUp(len(h) - 1)
	return all
}

func longest(all []recovery) (d time.Duration) {
	for _, r := range all {
		d = max(d, r.took)
	}
	return d
}
