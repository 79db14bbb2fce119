package plan

import (
	"slices"

	"github.com/oncelog/oncelog/cmd/oncelog/internal/try/story"
)

// FirstWrites returns a step for each distinct write that the relay can make fail, in the order of lines. Writes are distinct
// if they have another command or table, or if one record needs both, such as the SET of a lock and that of a result.
func FirstWrites(lines []story.Line) (all []story.Step) {
	records := map[string]int{} // by key
	for _, l := range lines {
		if l.API == story.APIPost {
			records[l.Record]++
		}
		for _, p := range l.Parts {
			for _, key := range p.Keys {
				if l.HasRecords() {
					records[key]++
				}
			}
		}
	}
	for _, l := range lines {
		for _, step := range l.Writes {
			sharing := max(records[l.Record], 1) // the writes of a key are divided among its records
			step.Nth = 1 + (step.Nth-1)/sharing
			if (step.Nth == 1 || step.Keyed && step.Nth <= stepsPerRound) && !slices.Contains(all, step) {
				all = append(all, step)
			}
		}
	}
	return all
}

// Unrecognized returns, by service, the distinct commands and functions in lines that may write, but cannot be made to fail.
func Unrecognized(lines []story.Line) map[string][]string {
	all := map[string][]string{}
	for _, l := range lines {
		for _, name := range l.Unrecognized {
			if !slices.Contains(all[l.Service], name) {
				all[l.Service] = append(all[l.Service], name)
			}
		}
	}
	return all
}

// serviceErrors returns an error at each of l.FirstWrites. They come late in the default plan, so that with a small --runs
// they displace none of the crashes that a guarantee requires.
func serviceErrors(l *Learned) (all []Failure) {
	for _, step := range l.FirstWrites {
		all = append(all, Failure{Act: ServiceError, Step: step})
	}
	return all
}

// FallbackTable returns the table that may keep the records keys, whose write got an error of the database in lines: the
// program then inserted into it, wrote each of those records, and does not use the table without a failure. Otherwise it returns "".
func (l *Learned) FallbackTable(lines []story.Line, keys []string) string {
	failed := slices.IndexFunc(lines, func(line story.Line) bool { return line.GotServiceError() })
	if failed < 0 || len(keys) == 0 {
		return ""
	}
	later, known := lines[failed+1:], l.kindsOfSteps()
	at := slices.IndexFunc(later, func(line story.Line) bool {
		return line.Word == "INSERT" && line.Target != "" && !slices.Contains(known, line.ServiceStep().Kind())
	})
	isUnwritten := func(key string) bool { // A driver may prepare the INSERT in one request, and send the record in the next.
		writes := func(line story.Line) bool { return len(line.Writes) > 0 && line.Record == key && !line.Failed() }
		return !slices.ContainsFunc(later[at:], writes)
	}
	if at < 0 || slices.ContainsFunc(keys, isUnwritten) {
		return ""
	}
	return later[at].Target
}

// distinctWrites returns the steps that begin and those that end a write, in the requests of the work at one service.
// It covers the writes of the first record, and each later one with a new command or table.
func distinctWrites(requests []story.Line) (begins, ends map[story.Step]bool) {
	begins, ends = map[story.Step]bool{}, map[story.Step]bool{}
	seen, second := map[story.Step]int{}, secondRecord(requests)
	isSQL := slices.ContainsFunc(requests, func(l story.Line) bool { return writesTable(l) || l.Word == "SELECT" })
	writes := func(i int) bool { return isWrite(requests, i) || requests[i].Word == "SET" && !isSQL }
	for i := 0; i < len(requests); i++ {
		if !writes(i) {
			continue
		}
		end, isNew := i+endOfWrite(requests[i:]), len(begins) == 0
		for j := i; j <= end; j++ {
			l, kind := &requests[j], requests[j].Steps[0].Kind()
			ofFirstRecord := j < second && l.Record != "" && seen[kind] < stepsPerRound
			newCommand := l.Word != "" && seen[kind] == 0
			if writes(j) && (ofFirstRecord || newCommand) {
				isNew = true
			}
			seen[kind]++
		}
		if isNew {
			begins[requests[i].Steps[0]], ends[requests[end].Steps[0]] = true, true
			if !requests[end].Steps[0].IsNamed() { // It may be a ping, and then the statement was complete by itself.
				ends[requests[i].Steps[0]] = true
			}
		}
		i = end
	}
	// The requests of concurrent transactions interleave, so a COMMIT may seem to follow no write.
	endsWrite := func(l story.Line) bool { return isCommit(l) && ends[l.Steps[0]] }
	if at := slices.IndexFunc(requests, isCommit); at >= 0 && !slices.ContainsFunc(requests, endsWrite) {
		ends[requests[at].Steps[0]] = true
	}
	return begins, ends
}

// secondRecord returns the index of the first request that names a second record, or len(requests).
func secondRecord(requests []story.Line) int {
	first := ""
	for i, l := range requests {
		if first == "" {
			first = l.Record
		}
		if l.Record != "" && l.Record != first {
			return i
		}
	}
	return len(requests)
}

// endOfWrite returns the index of the request that makes the write in requests[0] durable.
func endOfWrite(requests []story.Line) int {
	for i := range requests {
		if isCommit(requests[i]) {
			return i
		}
		if i > 0 && slices.Contains([]string{"BEGIN", "START", "MULTI", "ROLLBACK"}, requests[i].Word) {
			break
		}
	}
	mayOnlyPrepare := requests[0].Record == "" && len(requests) > 1 && requests[1].Word == ""
	if mayOnlyPrepare {
		return 1
	}
	return 0
}

func isCommit(l story.Line) bool {
	return l.Word == "COMMIT" || l.Word == "EXEC" || l.Word == "COMMITTRANSACTION"
}

// isWrite reports whether requests[i] is a write that belongs to a record.
func isWrite(requests []story.Line, i int) bool {
	l := requests[i]
	// A driver that prepares a statement sends its word in one step, and the key in the next.
	followsQuery := i > 0 && requests[i-1].Word == "SELECT" && requests[i-1].Record == ""
	executesQuery := l.Word == "" && followsQuery && slices.ContainsFunc(requests[i:], writesTable)
	return l.BelongsToRecord() && !l.Steps[0].OnlyReads() && !executesQuery
}

func writesTable(l story.Line) bool { return l.Target != "" }
