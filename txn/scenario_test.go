package txn

import (
	"context"
	"flag"
	"fmt"
	"slices"
	"strconv"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/oncelog/oncelog/internal/testing/scenario"
	"github.com/oncelog/oncelog/protocol"
	"github.com/oncelog/oncelog/replication/shard/shardtest"
)

var golden = flag.Bool("golden", false, "rewrite the golden files")

// TestScenarios runs the commands in testdata/*.txt against the transaction coordinator in virtual time. The response,
// stored records, markers and events of each command must match the text that follows it.
func TestScenarios(t *testing.T) {
	scenario.Run(t, "testdata/*.txt", *golden, func(t *testing.T, steps []*scenario.Step) {
		synctest.Test(t, func(t *testing.T) {
			w := newWorld(t, nil)
			synctest.Wait()
			for _, s := range steps {
				began := time.Now()
				lines := []string{w.run(s.Command)}
				if took := time.Since(began); took > 0 && !strings.HasPrefix(s.Command, "advance") {
					lines[0] += fmt.Sprintf(" after %v", took)
				}
				synctest.Wait()
				s.Got = strings.Join(slices.Concat(lines, w.news(), w.markers.news(), w.heard()), "\n")
			}
		})
	})
}

// A command is a parsed line of a scenario.
type command struct {
	t    tester
	name string
	args map[string]string
}

func (c command) number(key string, fallback int) int {
	s, ok := c.args[key]
	if !ok {
		return fallback
	}
	n, err := strconv.Atoi(s)
	if err != nil {
		c.t.Fatalf("%s: %v", key, err)
	}
	return n
}

func (c command) duration(key string, fallback time.Duration) time.Duration {
	s, ok := c.args[key]
	if !ok {
		return fallback
	}
	d, err := time.ParseDuration(s)
	if err != nil {
		c.t.Fatalf("%s: %v", key, err)
	}
	return d
}

// producer parses the command's "p=id/epoch" argument.
func (c command) producer() ProducerIDAndEpoch {
	p := noProducer
	if s, ok := c.args["p"]; ok {
		if _, err := fmt.Sscanf(s, "%d/%d", &p.ID, &p.Epoch); err != nil {
			c.t.Fatalf("p=%s: %v", s, err)
		}
	}
	return p
}

// client returns the context of a request from the client that the "as=NAME" argument names.
func (c command) client() context.Context {
	name, ok := c.args["as"]
	if !ok {
		name = "app"
	}
	key := map[string]kmsg.Key{
		"init":    kmsg.InitProducerID,
		"add":     kmsg.AddPartitionsToTxn,
		"end":     kmsg.EndTxn,
		"produce": kmsg.Produce,
		"offsets": kmsg.TxnOffsetCommit,
	}[c.name]
	return protocol.WithRequest(c.t.Context(), protocol.Request{Key: key.Int16(), ClientID: &name, Conn: &protocol.Conn{ID: int64(len(name))}})
}

// participants parses the command's "parts=topic-0,topic-1" argument.
func (c command) participants() []Participant {
	var ps []Participant
	for name := range strings.SplitSeq(c.args["parts"], ",") {
		topic, number, _ := strings.CutLast(name, "-")
		n, err := strconv.Atoi(number)
		if err != nil {
			c.t.Fatalf("parts: %v", err)
		}
		ps = append(ps, Participant{Topic: topic, TopicID: [16]byte{name[0]}, Partition: int32(n)})
	}
	return ps
}

// run executes one line of a scenario file, a request to the coordinator or a change of the test environment, and
// returns the response as text.
func (w *world) run(line string) string {
	c := command{t: w.t}
	c.name, c.args = scenario.Args(line)
	id, ctx := c.args["0"], c.client()
	p, version := c.producer(), int16(c.number("v", 5))
	switch c.name {
	case "init":
		return formatResponse(w.c.InitProducerID(ctx, InitProducerIDRequest{id, c.duration("timeout", time.Minute), p.ID, p.Epoch, version}))
	case "add":
		req := AddPartitionsRequest{id, p.ID, p.Epoch, c.participants(), int16(c.number("v", 3))}
		return formatResponse(noProducer, w.c.AddPartitions(ctx, req))
	case "end":
		return formatResponse(w.c.EndTxn(ctx, EndTxnRequest{id, p.ID, p.Epoch, c.args["1"] == "commit", version}))
	case "produce", "offsets":
		api := kmsg.Produce
		if c.name == "offsets" {
			api = kmsg.TxnOffsetCommit
		}
		var emitted []string
		for _, err := range w.c.AddOrVerify(ctx, AddOrVerifyRequest{id, p.ID, p.Epoch, c.participants(), api, version}) {
			emitted = append(emitted, formatResponse(noProducer, err))
		}
		return strings.Join(emitted, ", ")
	case "describe":
		t, err := w.c.Describe(ctx, id)
		if err != nil {
			return formatResponse(noProducer, err)
		}
		return show(&t)
	default:
		return w.control(c)
	}
}

// control executes a scenario command that manipulates the test environment (time, markers, leadership, faults) rather
// than sending a client request, and returns "done".
func (w *world) control(c command) string {
	switch c.name {
	case "advance":
		time.Sleep(c.duration("0", 0))
	case "hold":
		w.markers.hold()
	case "release":
		w.markers.release()
	case "fail":
		w.markers.fail(c.number("0", 1))
	case "restart":
		w.restart()
	case "depose":
		w.epoch++
		w.p.Follow(w.epoch)
	case "elect":
		w.epoch++
		w.p.Lead(w.epoch)
	case "refuse":
		w.p.Fail(shardtest.Refused)
	case "doubt":
		w.p.Fail(map[string]shardtest.Fault{"lost": shardtest.Lost, "stored": shardtest.Stored}[c.args["0"]])
	case "epoch": // as if the id had been initialized very often
		w.jump(c.args["0"], int16(c.number("1", 0)))
	default:
		w.t.Fatalf("unknown command %q", c.name)
	}
	return "done"
}

// jump stores the state of a transactional id again, with its producer epoch set to epoch.
func (w *world) jump(id string, epoch int16) {
	t, err := w.c.Describe(w.t.Context(), id)
	if err != nil {
		w.t.Fatal(err)
	}
	t.ProducerEpoch = epoch
	w.put(id, &t)
}
