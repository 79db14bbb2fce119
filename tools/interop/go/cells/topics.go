package cells

import (
	"context"
	"fmt"
	"os"
	"regexp"
	"slices"
	"strings"
	"sync"
	"time"
)

// list tests that two new topics appear in the library's list of all topics. It returns a summary, or fails the test.
func (s suite) list(ctx context.Context) string {
	made := []string{s.topic(ctx, "-list-a", 1), s.topic(ctx, "-list-b", 1)}
	listed, err := s.library.ListTopics(ctx)
	must("list", err)
	for _, topic := range made {
		if !slices.Contains(listed, topic) {
			fail("%s is not among the %d topics listed", topic, len(listed))
		}
	}
	return "2 topics found"
}

// pattern tests that a member that subscribes with a regular expression reads the two topics that match, and not the
// third. It returns a summary, or fails the test.
func (s suite) pattern(ctx context.Context) string {
	for _, name := range []string{"-pattern-in-a", "-pattern-in-b", "-pattern-out"} {
		s.fill(ctx, s.topic(ctx, name, 1), 1, 10)
	}
	prefix := s.prefix + "-pattern"
	member, err := s.library.Pattern(ctx, prefix, "^"+regexp.QuoteMeta(prefix)+"-in-.*")
	must("subscribe", err)
	defer member.Close()
	read := 0
	for read < 20 || member.Assigned() != 2 {
		polled, err := member.Poll(ctx)
		must("poll", err)
		read += len(polled)
		must(fmt.Sprintf("%d partitions, %d records read", member.Assigned(), read), ctx.Err())
	}
	if read != 20 {
		fail("%d records read, want 20", read)
	}
	return "2 of 3 topics, 20 records"
}

// oddPatience is how long one odd batch may take to read.
const oddPatience = 20 * time.Second

// odd reads batches that few clients send, and returns what the library got for each kind. The file $ODD names a topic
// for each kind; ../../run compares the result with what the same library reads from Apache Kafka.
func (s suite) odd(ctx context.Context) string {
	kinds, err := os.ReadFile(os.Getenv("ODD"))
	must("find the odd batches", err)
	lines := strings.Split(strings.TrimSpace(string(kinds)), "\n")
	var reading sync.WaitGroup
	for i, line := range lines {
		reading.Go(func() {
			kind, topic, _ := strings.Cut(line, "\t")
			lines[i] = kind + ": " + s.readOdd(ctx, topic)
		})
	}
	reading.Wait()
	return strings.Join(lines, "; ")
}

func (s suite) readOdd(ctx context.Context, topic string) string {
	ctx, cancel := context.WithTimeout(ctx, oddPatience)
	defer cancel()
	read, err := s.library.Read(ctx, topic, 1, false, func(r Record) bool { return string(r.Value) == "end" })
	if err != nil {
		return "unreadable: " + strings.ReplaceAll(err.Error(), ";", ",")
	}
	var seen []string
	for _, r := range read {
		seen = append(seen, fmt.Sprintf("%d=%s", r.Offset, strings.ReplaceAll(string(r.Value), " ", "_")))
	}
	return strings.Join(seen, " ")
}
