package bench

import (
	"bytes"
	"fmt"
	"io"
	"math"
	"strconv"
	"strings"
	"text/tabwriter"
	"time"
)

// Schema is the version of the report's JSON format. It changes if a field changes its meaning.
const Schema = 1

// A Report holds the measurements of a run and the result of its data check.
type Report struct {
	Schema           int                `json:"schema"`                   // see the constant Schema
	Bench            Kind               `json:"bench"`                    // produce, consume, e2e or txn
	Started          time.Time          `json:"started"`                  // in UTC
	Client           string             `json:"client"`                   // versions of oncelog and franz-go
	Broker           Broker             `json:"broker"`                   // the measured cluster
	Settings         Settings           `json:"settings"`                 // parameters of the run
	Interrupted      bool               `json:"interrupted"`              // the figures cover the time until the interrupt
	Seconds          float64            `json:"seconds"`                  // length of the measured interval
	Records          int64              `json:"records"`                  // acknowledged, read or committed within the interval
	Bytes            int64              `json:"bytes"`                    // size of their values
	RecordsPerSecond float64            `json:"records_per_second"`       // Records divided by Seconds
	MBPerSecond      float64            `json:"mb_per_second"`            // 10^6 bytes
	Transactions     *Transactions      `json:"transactions,omitempty"`   // only for txn
	FromFollowers    *float64           `json:"from_followers,omitempty"` // share of the records that were read, 0 to 1; only with a rack
	Latency          map[string]Latency `json:"latency_ms"`               // of the work due in the interval; see latencyNames
	// the longest delay of a send behind its schedule, caused by the run itself or by backpressure;
	// 0 without a rate, or if no delay was above 2 ms
	SenderLate float64  `json:"sender_late_ms"`
	Errors     int64    `json:"errors"`                // failed records and transactions
	FirstError string   `json:"first_error,omitempty"` // the error that ended the run
	Check      Check    `json:"check"`                 // whether the data is correct
	Series     []Second `json:"series"`                // each second of the interval
}

// A Broker describes the measured cluster.
type Broker struct {
	Addresses []string `json:"addresses"`  // from the command line
	ClusterID string   `json:"cluster_id"` // from Metadata
	Brokers   int      `json:"brokers"`    // number of brokers
	Speaks    string   `json:"speaks"`     // oldest Kafka with the API versions of each broker, such as "v4.1"
}

// Transactions counts the transactions that ended within the measured interval.
type Transactions struct {
	Committed        int64   `json:"committed"`          // acknowledged commits
	Aborted          int64   `json:"aborted"`            // acknowledged aborts
	CommitsPerSecond float64 `json:"commits_per_second"` // Committed divided by Report.Seconds
}

// A Latency is the distribution of one kind of latency, in milliseconds, exact to three digits.
type Latency struct {
	Count int64   `json:"count"` // number of measurements
	Mean  float64 `json:"mean"`  // arithmetic mean
	P50   float64 `json:"p50"`   // median
	P90   float64 `json:"p90"`   // 90th percentile
	P99   float64 `json:"p99"`   // 99th percentile
	P999  float64 `json:"p99.9"` // 99.9th percentile
	Max   float64 `json:"max"`   // longest measurement
}

// A Second holds the figures of one second of the measured interval. Its latencies are those of the work that completed in it.
type Second struct {
	Second  int64   `json:"second"`  // position in the interval
	Records int64   `json:"records"` // completed in this second
	Bytes   int64   `json:"bytes"`   // size of their values
	Errors  int64   `json:"errors"`  // failed records and transactions
	P50     float64 `json:"p50_ms"`  // median latency
	P99     float64 `json:"p99_ms"`  // 99th percentile
	Max     float64 `json:"max_ms"`  // longest latency
}

// latencyNames lists the latencies in display order, with their meanings. "fetch" includes the
// time that the broker waits for new records, and "visible" ends with a transaction's last record.
var latencyNames = []struct{ name, means string }{
	{"ack", "due to acknowledged"},
	{"e2e", "due to read"},
	{"first_record", "start to first record"},
	{"fetch", "a fetch request to its response"},
	{"commit", "transaction due to committed"},
	{"abort", "transaction due to aborted"},
	{"end_txn", "EndTransaction to its response"},
	{"visible", "transaction due to read committed"},
}

// OK reports whether the run had no errors and its data is correct.
func (r Report) OK() bool { return r.Check.OK && r.Errors == 0 }

// WriteTable writes the report to out as human-readable tables.
func (r Report) WriteTable(out io.Writer) error {
	w := new(bytes.Buffer)
	fmt.Fprintf(w, "%s · %s · broker speaks %s at %s (%d broker(s))\n", r.Bench, r.Client, r.Broker.Speaks, strings.Join(r.Broker.Addresses, ","), r.Broker.Brokers)
	fmt.Fprintf(w, "%s\n\n", r.Settings.summary(r.Bench))
	rows := [][]string{
		{"SECONDS", "RECORDS", "RECORDS/S", "MB/S", "ERRORS"},
		{figure(r.Seconds), strconv.FormatInt(r.Records, 10), figure(r.RecordsPerSecond), figure(r.MBPerSecond), strconv.FormatInt(r.Errors, 10)},
	}
	if t := r.Transactions; t != nil {
		rows[0] = append(rows[0], "COMMITTED", "ABORTED", "COMMITS/S")
		rows[1] = append(rows[1], strconv.FormatInt(t.Committed, 10), strconv.FormatInt(t.Aborted, 10), figure(t.CommitsPerSecond))
	}
	writeTable(w, rows)
	rows = [][]string{{"LATENCY MS", "P50", "P90", "P99", "P99.9", "MAX", "COUNT", "FROM"}}
	for _, n := range latencyNames {
		l, ok := r.Latency[n.name]
		if !ok {
			continue
		}
		rows = append(rows, []string{n.name, figure(l.P50), figure(l.P90), figure(l.P99), figure(l.P999), figure(l.Max), strconv.FormatInt(l.Count, 10), n.means})
	}
	if len(rows) > 1 {
		fmt.Fprintf(w, "\n")
		writeTable(w, rows)
	}
	if r.FromFollowers != nil {
		fmt.Fprintf(w, "\nrack %s: %s %% of the records came from followers\n", r.Settings.Rack, figure(100**r.FromFollowers))
	}
	fmt.Fprintf(w, "\n%s\n", r.verdict())
	_, err := w.WriteTo(out)
	return err
}

// verdict returns the closing text of the table: whether the data is correct, the counts, and any problems.
func (r Report) verdict() string {
	c := r.Check
	var b strings.Builder
	fmt.Fprintf(&b, "data %s: %d written", c.summary(), c.Written)
	if c.Stored >= 0 {
		fmt.Fprintf(&b, ", %d stored", c.Stored)
	}
	if c.Read >= 0 {
		fmt.Fprintf(&b, ", %d read", c.Read)
	}
	fmt.Fprintf(&b, ", %d missing, %d duplicates, %d out of order, %d damaged", c.Missing, c.Duplicates, c.OutOfOrder, c.Damaged)
	if r.Bench == Txn {
		fmt.Fprintf(&b, ", %d of aborted transactions visible", c.Aborted)
	}
	for _, problem := range c.Problems {
		fmt.Fprintf(&b, "\n  %s", problem)
	}
	if r.FirstError != "" {
		fmt.Fprintf(&b, "\n  first error: %s", r.FirstError)
	}
	if r.Interrupted {
		b.WriteString("\n  interrupted: the figures are of what was done until then")
	}
	return b.String()
}

// summary returns a one-line description of the settings for a benchmark of the given kind.
func (s Settings) summary(kind Kind) string {
	rate := "as fast as possible"
	if s.Rate > 0 {
		rate = figure(s.Rate) + map[bool]string{true: " transactions/s", false: " records/s"}[kind == Txn]
	}
	line := fmt.Sprintf("topic %s, %d partition(s), %d-byte records, %s, %d producer(s), acks %s, compression %s, batches of %d bytes, linger %v",
		s.Topic, s.Partitions, s.Size, rate, s.Producers, s.Acks, s.Compression, s.BatchBytes, time.Duration(s.Linger))
	if kind != Produce || s.ReadBack {
		line += fmt.Sprintf(", %d consumer(s)", s.Consumers)
	}
	if kind == Txn {
		line += fmt.Sprintf(", %d record(s) a transaction, %s of them aborted", s.TransactionSize, figure(s.AbortRatio))
	}
	if s.TransactionBackoff > 0 {
		line += fmt.Sprintf(", back-off %v", time.Duration(s.TransactionBackoff))
	}
	return line
}

// figure formats a number with three significant digits, or with all digits before the decimal point if there are more.
func figure(v float64) string {
	if v == 0 {
		return "0"
	}
	digits := max(0, 2-int(math.Floor(math.Log10(math.Abs(v)))))
	text := strconv.FormatFloat(v, 'f', digits, 64)
	if strings.Contains(text, ".") {
		text = strings.TrimRight(strings.TrimRight(text, "0"), ".")
	}
	return text
}

// writeTable writes rows to w with aligned columns.
func writeTable(w *bytes.Buffer, rows [][]string) {
	table := tabwriter.NewWriter(w, 0, 4, 2, ' ', 0)
	for _, row := range rows {
		fmt.Fprintln(table, strings.Join(row, "\t"))
	}
	_ = table.Flush() // writing to a buffer cannot fail
}
