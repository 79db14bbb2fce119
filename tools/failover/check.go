package main

import (
	"fmt"
	"maps"
	"slices"
	"strings"

	"github.com/twmb/franz-go/pkg/kgo"
)

// abortedPrefix is the prefix of the values in aborted transactions.
const abortedPrefix = "aborted-"

// The values of jobs, which are also the names of Java's AcknowledgeType.
const (
	accept  = "ACCEPT"
	reject  = "REJECT"
	release = "RELEASE"
)

type record struct {
	offset int64
	value  string
}

// checkRecords returns an error unless a reader got exactly the committed records, in order.
func checkRecords(got, committed []record) error {
	for i, r := range got {
		switch {
		case strings.HasPrefix(r.value, abortedPrefix):
			return fmt.Errorf("an aborted record: %s at offset %d", r.value, r.offset)
		case i > 0 && r.offset <= got[i-1].offset:
			return fmt.Errorf("a reset: offset %d came after %d", r.offset, got[i-1].offset)
		case i < len(committed) && r.offset > committed[i].offset:
			return fmt.Errorf("a gap: offset %d came instead of %d", r.offset, committed[i].offset)
		case i >= len(committed) || r != committed[i]:
			return fmt.Errorf("a record that was not committed: %s at offset %d", r.value, r.offset)
		}
	}
	if len(got) < len(committed) {
		return fmt.Errorf("the last %d of %d committed records are missing", len(committed)-len(got), len(committed))
	}
	return nil
}

// readsFrom reports whether the last event about client, other than a redirection, shows that it fetches from the
// follower with the given node id. A redirection to the follower proves nothing, and a late one does not mean that the
// client has left.
func readsFrom(events []readerEvent, client string, follower int32) bool {
	for _, e := range slices.Backward(events) {
		if e.Client == client && e.State != "redirected" {
			return e.State == "follower" && e.Node == follower
		}
	}
	return false
}

// checkDeadLetters returns an error unless letters, the records of a share group's dead-letter topic, have a match for
// each of jobs that was rejected or always released, and for no other. A dead letter may be repeated.
func checkDeadLetters(letters []*kgo.Record, jobs []record) error {
	deliveries := map[string]string{reject: "1", release: deliveryLimit}
	wanted := map[string]bool{}
	for _, job := range jobs {
		if job.value != accept {
			wanted[fmt.Sprintf("%s 0 %d %s %s %s", jobsTopic, job.offset, workersGroup, deliveries[job.value], job.value)] = true
		}
	}
	missing := maps.Clone(wanted)
	for _, letter := range letters {
		text := describe(letter)
		if !wanted[text] {
			return fmt.Errorf("a wrong dead letter: %q", text)
		}
		delete(missing, text)
	}
	if len(missing) > 0 {
		return fmt.Errorf("missing dead letters: %q", slices.Sorted(maps.Keys(missing)))
	}
	return nil
}

// describe returns the topic, partition, offset, group and delivery count in the headers of a dead-letter record, and
// its value, separated by spaces.
func describe(letter *kgo.Record) string {
	headers := map[string]string{}
	for _, h := range letter.Headers {
		headers[h.Key] = string(h.Value)
	}
	var words []string
	for _, name := range []string{"topic", "partition", "offset", "group", "delivery.count"} {
		words = append(words, headers["__dlq.errors."+name])
	}
	return strings.Join(append(words, string(letter.Value)), " ")
}
