package pages

import (
	"bytes"
	"cmp"
	"encoding/json"
	"errors"
	"fmt"
	"os/exec"
	"regexp"
	"slices"
	"strings"
	"sync"
)

const (
	visitGroup      = "billing"
	newestBoxes     = 3   // of each log, which fit on the page in any case
	pageOfRecords   = 100 // the rows that a table loads at first
	pageTransaction = "page"
)

// A commandReport is what oncelog's commands print. Without a majority of the brokers, it has only brokers and rules.
type commandReport struct {
	Nodes []struct {
		Address, State string
	}
	Links []string
	Rules []reportedRule

	topics     []reportedTopic  // without the internal ones
	records    []reportedRecord // of a read_uncommitted consumer, with the markers
	readable   []reportedRecord // of a read_committed consumer
	partitions []struct {
		Partition int
		LSO       int `json:"last_stable_offset"`
		HW        int `json:"high_watermark"`
	}
	commits []struct {
		Partition int
		Offset    int `json:"committed_offset"`
	}
	transactions []struct {
		ID    string `json:"transactional_id"`
		State string
	}
}

type reportedTopic struct {
	Name string `json:"topic"`
}

type reportedRule struct {
	ID, Rule      string
	Hits, Lasting int
}

type reportedRecord struct {
	Partition, Offset int
	Value, Control    string
}

// command runs oncelog, and returns its standard output.
func (v *visit) command(input string, args ...string) ([]byte, error) {
	cmd := exec.CommandContext(v.Context(), oncelog(v.T), args...)
	var errOut bytes.Buffer
	cmd.Stdin, cmd.Stderr = strings.NewReader(input), &errOut
	out, err := cmd.Output()
	if err != nil {
		return nil, fmt.Errorf("oncelog %s: %w: %s", strings.Join(args, " "), err, &errOut)
	}
	return out, nil
}

// decode stores the JSON output of a command in into. A topic or a group that does not exist leaves it as it is.
func (v *visit) decode(into any, args ...string) error {
	out, err := v.command("", args...)
	switch {
	case err != nil && strings.Contains(err.Error(), " does not exist"):
		return nil
	case err != nil:
		return err
	case args[0] == "consume":
		out = fmt.Appendf(nil, "[%s]", bytes.ReplaceAll(bytes.TrimSpace(out), []byte("\n"), []byte(",")))
	}
	return json.Unmarshal(out, into)
}

// askCommands runs the commands that describe the cluster.
func (v *visit) askCommands() (*commandReport, error) {
	r := &commandReport{}
	err := errors.Join(
		v.decode(r, "cluster", "processes", "--dir", v.dir, "-o", "json"),
		v.decode(r, "fault", "list", "-b", v.HTTP, "-o", "json"))
	if starting := r.brokers("starting"); len(starting) > 0 && 2*len(r.brokers("up", "starting")) > len(r.Nodes) {
		err = errors.Join(err, fmt.Errorf("the brokers %v are still starting", starting))
	}
	if err != nil || !r.hasMajority() {
		return r, err
	}
	var running sync.WaitGroup
	var errs [6]error
	ask := func(i int, into any, args ...string) {
		running.Go(func() { errs[i] = v.decode(into, append(args, "-b", r.bootstrap(), "--timeout", "3s")...) })
	}
	ask(0, &r.records, "consume", topic, "-e", "--json", "--read-uncommitted", "--show-control", "--schema-registry", "none")
	ask(1, &r.partitions, "topic", "describe", topic, "-o", "json")
	ask(2, &r.commits, "group", "describe", visitGroup, "-o", "json")
	ask(3, &r.transactions, "txn", "list", "-o", "json")
	ask(4, &r.readable, "consume", topic, "-e", "--json", "--schema-registry", "none")
	ask(5, &r.topics, "topic", "list", "-o", "json")
	running.Wait()
	return r, errors.Join(errs[:]...)
}

// isIsolated reports whether all links of a broker are cut. That is unambiguous, because a visit isolates one broker at a time.
func (r *commandReport) isIsolated(id int) bool {
	cut := selected(r.Links, func(link string) bool { return strings.HasPrefix(link, fmt.Sprint(id, "->")) })
	return len(cut) > 0 && len(cut) == len(r.Nodes)-1
}

// state returns the state of a broker in the words of the page.
func (r *commandReport) state(id int) string {
	switch state := r.Nodes[id-1].State; {
	case state == "ended":
		return "down"
	case state != "running":
		return state
	case r.isIsolated(id):
		return "isolated"
	}
	return "up"
}

// brokers returns the ids of the brokers that have one of the states.
func (r *commandReport) brokers(states ...string) (ids []int) {
	for id := 1; id <= len(r.Nodes); id++ {
		if slices.Contains(states, r.state(id)) {
			ids = append(ids, id)
		}
	}
	return ids
}

func (r *commandReport) bootstrap() string { return r.Nodes[r.brokers("up")[0]-1].Address }

func (r *commandReport) hasMajority() bool { return 2*len(r.brokers("up")) > len(r.Nodes) }

// responds reports whether each request gets a response without a timeout.
func (r *commandReport) responds() bool {
	return r.hasMajority() && len(r.brokers("paused", "isolated")) == 0
}

func (r *commandReport) hasTopic() bool { return r.responds() && len(r.partitions) > 0 }

func (r *commandReport) hasRecords() bool { return r.responds() && len(r.records) > 0 }

func (r *commandReport) hasOpenTransaction() bool {
	return r.responds() && r.stateOfPage() == "Ongoing"
}

// stateOfPage returns the state of the page's transaction, or "".
func (r *commandReport) stateOfPage() string {
	for _, t := range r.transactions {
		if t.ID == pageTransaction {
			return t.State
		}
	}
	return ""
}

var timesOfRule = regexp.MustCompile(` times=(\w+)`)

// waiting returns the rules that will hit another request.
func (r *commandReport) waiting() []reportedRule {
	return selected(r.Rules, func(rule reportedRule) bool {
		times := timesOfRule.FindStringSubmatch(rule.Rule)
		return strings.Contains(rule.Rule, " api=") && times != nil && (times[1] == "all" || rule.Hits < number(times[1]))
	})
}

// log returns the records and markers of a partition.
func (r *commandReport) log(partition int) []reportedRecord {
	return selected(r.records, func(record reportedRecord) bool { return record.Partition == partition })
}

// outcome returns the state of a record. The values in the page's transactions begin with txn. None of them ends during a burst, so
// the next marker after a transactional record of a burst is its own.
func (r *commandReport) outcome(record reportedRecord) string {
	isOfBurst := strings.HasPrefix(record.Value, burstTransaction)
	if !isOfBurst && !strings.HasPrefix(record.Value, "txn") {
		return "plain"
	}
	burstIsOpen := isOfBurst
	for _, later := range r.records {
		switch {
		case later.Partition != record.Partition || later.Offset <= record.Offset:
		case later.Control == "":
			burstIsOpen = burstIsOpen || strings.HasPrefix(later.Value, burstTransaction)
		case burstIsOpen != isOfBurst:
			burstIsOpen = false
		default:
			return map[string]string{"COMMIT": "committed", "ABORT": "aborted"}[later.Control]
		}
	}
	return "open"
}

func (r *commandReport) data() []reportedRecord {
	return selected(r.records, func(record reportedRecord) bool { return record.Control == "" })
}

// listOf formats each element, and joins the sorted results as visit.js does.
func listOf[T any](all []T, format func(T) string) string {
	var texts []string
	for _, one := range all {
		texts = append(texts, format(one))
	}
	return sortedList(texts)
}

func sortedList(texts []string) string {
	return strings.Join(slices.Sorted(slices.Values(texts)), "; ")
}

func (r *commandReport) committed() string {
	var texts []string
	for _, c := range r.commits {
		if c.Offset >= 0 {
			texts = append(texts, fmt.Sprintf("%s-%d %d", topic, c.Partition, c.Offset))
		}
	}
	return sortedList(texts)
}

// endButtons has the button that brings a broker back from each state.
var endButtons = map[string]string{"down": "Start again", "paused": "Resume", "isolated": "Reconnect"}

// expected returns what a view of the page must show, by the kinds of visit.js.
func (r *commandReport) expected(view string) map[string]string {
	want := map[string]string{}
	if view == "logs" {
		want["brokers"] = listOf(r.brokers("up", "starting", "down", "paused", "isolated"), func(id int) string {
			state := strings.Replace(r.state(id), "starting", "down", 1) // it waits for a majority
			return strings.TrimSpace(fmt.Sprint(id, " ", state, " ", endButtons[r.state(id)]))
		})
		want["rules"] = listOf(r.waiting(), func(rule reportedRule) string { return fmt.Sprint(rule.Rule, " hits=", rule.Hits) })
	}
	switch {
	case !r.hasMajority():
	case view == "logs":
		r.expectLogs(want)
	case view == "group":
		want["commits"], want["lags"] = r.committed(), r.lags()
	case len(r.data()) <= pageOfRecords:
		want["records"] = sortedList(r.rows())
	}
	return want
}

// rows returns the rows of a table with all records.
func (r *commandReport) rows() (rows []string) {
	for _, record := range r.data() {
		badge := map[string]string{"aborted": " aborted", "open": " open"}[r.outcome(record)]
		rows = append(rows, fmt.Sprintf("%s:%d@%d %s%s", topic, record.Partition, record.Offset, record.Value, badge))
	}
	return rows
}

// lags returns the numbers of records after the group's offsets that are not aborted.
func (r *commandReport) lags() string {
	var texts []string
	for _, c := range r.commits {
		isLeft := func(record reportedRecord) bool {
			return record.Offset >= c.Offset && record.Control == "" && r.outcome(record) != "aborted"
		}
		if c.Offset >= 0 {
			texts = append(texts, fmt.Sprintf("%s-%d %d", topic, c.Partition, len(selected(r.log(c.Partition), isLeft))))
		}
	}
	return sortedList(texts)
}

func (r *commandReport) expectLogs(want map[string]string) {
	var boxes, offsets, transactions []string
	for _, p := range r.partitions {
		offsets = append(offsets, fmt.Sprintf("%s-%d %d %d %[4]d", topic, p.Partition, p.LSO, p.HW))
		log := r.log(p.Partition)
		for i, record := range log {
			if i >= len(log)-newestBoxes {
				what := cmp.Or(strings.ToLower(record.Control), record.Value+" "+r.outcome(record))
				boxes = append(boxes, fmt.Sprintf("%s-%d@%d %s", topic, p.Partition, record.Offset, what))
			}
		}
	}
	for _, t := range r.transactions {
		transactions = append(transactions, t.ID+" "+t.State)
		if t.ID == pageTransaction && t.State == "Ongoing" {
			transactions = append(transactions, "Commit") // the button
		}
	}
	want["records"], want["offsets"], want["transactions"] = sortedList(boxes), sortedList(offsets), sortedList(transactions)
	want["counts"] = fmt.Sprintf("%d stored, %d readable", len(r.data()), len(r.readable))
	want["readers"] = fmt.Sprintf("read_uncommitted gets %d, read_committed %d", len(r.data()), len(r.readable))
	want["commits"] = r.committed()
}
