package main

import (
	"context"
	"encoding/hex"
	"fmt"
	"slices"
	"strings"
	"time"

	"github.com/oncelog/oncelog/tools/interop/internal/driver"
	"github.com/oncelog/oncelog/tools/interop/internal/harness"
)

// oddTimeout is how long a library may take to read one odd batch. Some neither return it nor report an error.
const oddTimeout = 20 * time.Second

// unreadable precedes the reason why a library has not read a batch.
const unreadable = "unreadable: "

// writeOdd writes batches that Kafka stores but few clients send. It returns the kind and the topic of each, in turn.
func writeOdd(ctx context.Context, bootstrap string) ([]string, error) {
	prefix := fmt.Sprint("interop-odd-", time.Now().UnixNano())
	out, err := driver.Output(ctx, withLogin("go", "run", "-C", "go", "./odd", bootstrap, prefix)...)
	return strings.Fields(out), err
}

// readOdd notes what the library reads of each odd batch. The end of the run compares that with odd.txt.
func (s *scene) readOdd() {
	topics, err := s.runner.oddTopics()
	must("write the odd batches", err)
	var lines []string
	for pair := range slices.Chunk(topics, 2) {
		kind, topic := pair[0], pair[1]
		lines = append(lines, s.client.Name+"\t"+kind+": "+strings.ReplaceAll(s.readToEnd(topic), topic, kind))
	}
	s.runner.add(&s.runner.odd, lines...)
}

// readToEnd returns OFFSET=VALUE for each record up to the value "end", or why the library has not got there.
func (s *scene) readToEnd(topic string) string {
	p := s.start(driver.Settings{Input: topic}).openReader(topic + "-" + s.client.Name)
	defer p.Kill()
	var read []string
	for began := time.Now(); time.Since(began) < oddTimeout; {
		out, err := p.Try("poll")
		for _, r := range append(p.take(), out.Got...) {
			value, err := hex.DecodeString(strings.TrimPrefix(strings.Split(r.Contents, ",")[2], "-"))
			must("decode a value", err)
			read = append(read, fmt.Sprint(r.Offset, "=", strings.ReplaceAll(string(value), " ", "_")))
			if string(value) == "end" {
				p.Release()
				return strings.Join(read, " ")
			}
		}
		if err != nil {
			_ = harness.Catch(p.Release) // if the consumer cannot close, its process is killed
			return unreadable + err.Error()
		}
	}
	return fmt.Sprint(unreadable, "not within ", oddTimeout)
}
