package verify

import (
	"context"
	"fmt"
	"slices"
	"strings"
)

// The workloads of a load. Each is a set of processes, and some processes belong to several.
const (
	Append = "append" // multi-partition transactions of both protocols, with group offsets; some also read
	Bank   = "bank"   // transfers of money between accounts
	ETL    = "etl"    // consume, transform and produce in transactions
	Idem   = "idem"   // idempotent producers without transactions
	Fence  = "fence"  // two instances of one transactional id take it from each other
	Abort  = "abort"  // transactions, nearly all of which are aborted or abandoned
	Churn  = "churn"  // members of a group that come and go

	Upgrade = "upgrade" // five members of a group change to the new protocol and back, one by one
	Share   = "share"   // ten workers of a share group, of which some are slow and some records always fail
)

// Workloads returns the names of the workloads that run by default: all but Upgrade and Share.
func Workloads() []string { return []string{Append, Bank, ETL, Idem, Fence, Abort, Churn} }

// CheckWorkloads returns an error for the first name that is not a workload.
func CheckWorkloads(names []string) error {
	all := append(Workloads(), Upgrade, Share)
	for _, name := range names {
		if !slices.Contains(all, name) {
			return fmt.Errorf("workload %q is not known; choose from %s", name, strings.Join(all, ", "))
		}
	}
	return nil
}

// A process is one actor of a load. It runs a series of client sessions.
type process struct {
	name  string
	group *workGroup
	usual bool     // also runs in a load that names no workloads
	of    []string // workloads
	work  func(ctx context.Context, process string) error
}

// processes returns all simulated client applications that a load may run, in the order in which they start.
func (l *Load) processes() []process {
	appends, owner := []string{Append}, &owner{}
	all := []process{
		{"etl-0", &l.pipes, true, []string{ETL}, l.transform},
		{"member-0", &l.pipes, true, []string{Churn}, l.consume},
		{"etl-1", &l.pipes, true, []string{ETL}, l.transform},
		{"member-1", &l.pipes, true, []string{Churn}, l.consume},
		// also fills the partitions for which tv2-0, tv2-1 and tv1-0 commit offsets
		{"idempotent-0", &l.writers, true, []string{Append, ETL, Idem, Churn, Upgrade, Share},
			func(ctx context.Context, process string) error { return l.produce(ctx, process, 0) }},
		{"idempotent-1", &l.writers, true, []string{Idem, Upgrade}, func(ctx context.Context, process string) error { return l.produce(ctx, process, 300) }},
		{"tv2-0", &l.writers, true, []string{Append, ETL, Share}, l.transact(func(t *transactor) { t.partition = 0 })},
		// gives up without learning the outcome
		{"tv2-1", &l.writers, true, appends, l.transact(func(t *transactor) { t.partition, t.hasty = 1, true })},
		{"tv1-0", &l.writers, true, appends, l.transact(func(t *transactor) { t.partition, t.tv1 = 2, true })},
	}
	for i := range l.options.Transactors {
		all = append(all, process{fmt.Sprintf("tv2-%d", i+2), &l.writers, true, appends, l.transact(func(*transactor) {})})
	}
	for i := range 2 {
		all = append(all,
			process{fmt.Sprintf("append-%d", i), &l.writers, false, appends, l.transact(func(t *transactor) { t.polls = true })},
			process{fmt.Sprintf("bank-%d", i), &l.writers, false, []string{Bank}, l.transact(func(t *transactor) { t.records = t.transfer })},
			process{fmt.Sprintf("abort-%d", i), &l.writers, false, []string{Abort}, l.transact(func(t *transactor) { t.aborting = true })},
			process{fmt.Sprintf("fence-%d", i), &l.writers, false, []string{Fence}, l.transact(func(t *transactor) { t.name, t.owner = l.options.Name+"-fence", owner })},
			process{fmt.Sprintf("churn-%d", i), &l.pipes, false, []string{Churn}, l.comeAndGo})
	}
	for i := range upgraders {
		all = append(all, process{fmt.Sprintf("upgrade-%d", i), &l.members, false, []string{Upgrade}, l.upgrade(i)})
	}
	for i := range sharers {
		all = append(all, process{fmt.Sprintf("share-%d", i), &l.members, false, []string{Share}, l.share(i == 0)})
	}
	return all
}

// runs reports whether the load's options select the process p.
func (l *Load) runs(p process) bool {
	if l.options.Only != nil && !l.options.Only(p.name) {
		return false
	}
	if len(l.options.Workloads) == 0 {
		return p.usual || l.options.Upgrades && slices.Contains(p.of, Upgrade) || l.options.Shares && slices.Contains(p.of, Share)
	}
	return slices.ContainsFunc(p.of, l.does)
}

// does reports whether the load includes the workload.
func (l *Load) does(workload string) bool {
	if len(l.options.Workloads) == 0 {
		return slices.Contains([]string{Append, ETL, Idem, Churn}, workload) || l.options.Upgrades && workload == Upgrade ||
			l.options.Shares && workload == Share
	}
	return slices.Contains(l.options.Workloads, workload)
}

// hasTransactions reports whether a workload of the load uses transactions. If none does, the brokers need not support them.
func (l *Load) hasTransactions() bool {
	return slices.ContainsFunc([]string{Append, Bank, ETL, Fence, Abort, Share}, l.does)
}

// hasGroups reports whether a workload of the load uses a group. If none does, the brokers need not support groups.
func (l *Load) hasGroups() bool {
	return slices.ContainsFunc([]string{Append, ETL, Churn, Upgrade, Share}, l.does)
}

// roundsPerKill is the number of rounds for which one client is required to be killed once. Most sessions end by
// themselves long before their lifetime, so a process is killed only about once in two lifetimes. Twelve rounds of 10 s
// with a lifetime of 8 s then have 7.5 kills on average, and none in fewer than one of 1,000 runs.
const roundsPerKill = 12

// leastClientKills returns how many clients must be killed in that many rounds of the workloads. It is 0 for a short
// run with few clients, which often has no kill by chance.
func leastClientKills(workloads []string, m Mishaps, rounds int) int {
	l := &Load{options: Options{Workloads: workloads, Mishaps: m}}
	clients := 0.0 // one that lives longer counts as a fraction
	for _, p := range l.processes() {
		if lifetime := l.lifetime(p.name); lifetime > 0 && l.runs(p) {
			clients += float64(m.Lifetime) / float64(lifetime)
		}
	}
	return min(max(1, rounds/2), int(clients*float64(rounds)/roundsPerKill))
}

// FloorsOf returns the minimum work that a load with the given workloads and client faults must do in that many rounds
// of broker faults for its result to count. Client faults happen at random, so their minimums apply to the whole run.
func FloorsOf(workloads []string, m Mishaps, rounds int) Floors {
	f := Floors{Acked: 20, Read: 50 * rounds, Grants: 5 * rounds}
	for _, workload := range workloads {
		switch workload {
		case Append:
			f.Ended, f.Committed, f.Aborted, f.Polled = 5, 5*rounds, rounds, rounds
		case Bank:
			f.Ended, f.Transfers = 5, 5*rounds
		case ETL:
			f.Ended, f.Transformed = 5, 10*rounds
		case Fence:
			f.Zombies = max(f.Zombies, rounds)
		case Abort:
			f.Aborted = max(f.Aborted, 2*rounds)
		case Churn:
			f.Positions = rounds
		case Upgrade:
			f.Taken, f.ProtocolChanges = 50*rounds, rounds
		case Share:
			f.Delivered, f.Redelivered = 50*rounds, rounds
		}
	}
	transactional := slices.ContainsFunc(workloads, func(w string) bool { return w != Idem && w != Churn && w != Upgrade && w != Share })
	some := func(floor *int, on bool, least int) {
		if on {
			*floor = max(*floor, least)
		}
	}
	some(&f.Zombies, m.Zombies > 0 && transactional, 1)
	f.ClientKills = leastClientKills(workloads, m, rounds)
	some(&f.LateCopies, m.Late > 0, rounds)
	some(&f.LostAnswers, m.Lost > 0, 1)
	some(&f.Cuts, m.Cut > 0, 1)
	return f
}
