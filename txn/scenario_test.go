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

	"github.com/oncelog/oncelog/protocol"
	"github.com/oncelog/oncelog/protocol/scenario"
	"github.com/oncelog/oncelog/replication/shard/shardtest"
)

var golden = flag.Bool("golden", false, "rewrite the golden files")

// TestScenarios plays testdata/*.txt in bubbles, where time is free. What follows from a command is the answer, the
// records stored, the markers sent and the events.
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

// A command is a line that was cut into words.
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

// producer is the "p=id/epoch" of a command.
func (c command) producer() ProducerIDAndEpoch {
	p := noProducer
	if s, ok := c.args["p"]; ok {
		if _, err := fmt.Sscanf(s, "%d/%d", &p.ID, &p.Epoch); err != nil {
			c.t.Fatalf("p=%s: %v", s, err)
		}
	}
	return p
}

// client is the context of a request: "as=NAME" says whose.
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

// participants is the "parts=topic-0,topic-1" of a command.
func (c command) participants() []Participant {
	var ps []Participant
	for _, name := range strings.Split(c.args["parts"], ",") {
		at := strings.LastIndex(name, "-")
		n, err := strconv.Atoi(name[at+1:])
		if err != nil {
			c.t.Fatalf("parts: %v", err)
		}
		ps = append(ps, Participant{Topic: name[:at], TopicID: [16]byte{name[0]}, Partition: int32(n)})
	}
	return ps
}

// run does one command and returns the answer.
func (w *world) run(line string) string {
	c := command{t: w.t}
	c.name, c.args = scenario.Args(line)
	id, ctx := c.args["0"], c.client()
	p, version := c.producer(), int16(c.number("v", 5))
	switch c.name {
	case "init":
		return answer(w.c.InitProducerID(ctx, InitProducerIDRequest{id, c.duration("timeout", time.Minute), p.ID, p.Epoch, version}))
	case "add":
		return answer(noProducer, w.c.AddPartitions(ctx, AddPartitionsRequest{id, p.ID, p.Epoch, c.participants(), int16(c.number("v", 3))}))
	case "end":
		return answer(w.c.EndTxn(ctx, EndTxnRequest{id, p.ID, p.Epoch, c.args["1"] == "commit", version}))
	case "produce", "offsets":
		api := kmsg.Produce
		if c.name == "offsets" {
			api = kmsg.TxnOffsetCommit
		}
		var emitted []string
		for _, err := range w.c.AddOrVerify(ctx, AddOrVerifyRequest{id, p.ID, p.Epoch, c.participants(), api, version}) {
			emitted = append(emitted, answer(noProducer, err))
		}
		return strings.Join(emitted, ", ")
	case "describe":
		t, err := w.c.Describe(ctx, id)
		if err != nil {
			return answer(noProducer, err)
		}
		return show(&t)
	default:
		return w.control(c)
	}
}

// control runs what no client can ask for.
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
	case "epoch": // as if the id had been initialised very often
		w.jump(c.args["0"], int16(c.number("1", 0)))
	default:
		w.t.Fatalf("unknown command %q", c.name)
	}
	return "done"
}

// jump stores a later epoch for a transactional id.
func (w *world) jump(id string, epoch int16) {
	t, err := w.c.Describe(w.t.Context(), id)
	if err != nil {
		w.t.Fatal(err)
	}
	t.ProducerEpoch = epoch
	w.put(id, &t)
}
