package explain_test

import (
	"context"
	"slices"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/oncelog/oncelog/testkit/explain"
)

// dropResult lets the worker begin a transaction with a result that never reaches the broker.
func (p *pipeline) dropResult(withOffset bool) {
	w := p.workers[0]
	input := p.poll()
	p.must(w.producer.BeginTransaction())
	if withOffset {
		p.sendOffset(w, input[0]+1)
	}
	p.servers[0].Fault(p.t, "drop api=Produce topic=out then=hang")
	w.producer.Produce(context.Background(), &kgo.Record{Topic: "out", Value: []byte("has a random id")}, nil)
	time.Sleep(time.Second)
}

func TestADroppedWriteOfAnUncommittedTransactionIsNoLoss(t *testing.T) {
	for name, c := range map[string]struct {
		withOffset bool
		then       string
	}{
		"still open":                {true, ""},
		"still open, first request": {false, ""},
		"restarted":                 {true, "restart commit"},
		"restarted, first request":  {false, "restart commit"},
	} {
		underBothProtocols(t, name, func(t *testing.T, tv1 bool) {
			p := newPipeline(t, 1, tv1)
			p.play("commit")
			p.dropResult(c.withOffset)
			if c.then != "" {
				p.workers[0].producer.Close() // as if it were killed
			}
			p.play(c.then)
			time.Sleep(time.Second)
			found, _ := p.why()
			if text := textOf(t, found...) + p.brief(); strings.Contains(text, "are lost") || strings.Contains(text, "acks=0") {
				t.Errorf("nothing is lost:\n%s", text)
			}
		})
	}
}

func TestADroppedWriteOfATransactionCanBeALoss(t *testing.T) {
	for name, c := range map[string]struct {
		isFirst, commit    bool
		underTV1, underTV2 explain.Problem
	}{
		"committed":                {false, true, explain.Lost, explain.Lost},
		"committed, first request": {true, true, explain.Lost, explain.Lost},
		// Under TV2, the coordinator has never heard of this transaction, so no other entry can be about its input.
		"aborted, first request": {true, false, "", explain.Unknown},
	} {
		underBothProtocols(t, name, func(t *testing.T, tv1 bool) {
			s := newStage(t, 1, keepForever)
			p := s.init(map[bool]string{true: "old", false: "new"}[tv1], "pay")
			if tv1 {
				s.add(p)
			}
			if !c.isFirst {
				s.must(s.send(p))
				p.first++
			}
			s.servers[0].Fault(t, "drop api=Produce txid=pay")
			p.value = "dropped"
			if _, err := s.client(p.client).Broker(1).Request(t.Context(), p.request()); err == nil {
				t.Fatal("the request got a response")
			}
			if p.value = "next"; c.commit {
				s.must(s.send(p))
			}
			s.must(s.end(p, c.commit))
			time.Sleep(time.Second)
			found, _ := s.why()
			var got explain.Problem
			if at := slices.IndexFunc(found, func(x explain.Explanation) bool { return x.Cause == explain.NeverArrived }); at >= 0 {
				got = found[at].Problem
			}
			if want := map[bool]explain.Problem{true: c.underTV1, false: c.underTV2}[tv1]; got != want {
				t.Errorf("want %q, got:\n%s", want, textOf(t, found...))
			}
		})
	}
}

// The loss is then that of the input, which the abort has not made the program read again.
func TestInputThatIsPassedAfterADroppedWriteIsReported(t *testing.T) {
	underBothProtocols(t, "no seek", func(t *testing.T, tv1 bool) {
		p := newPipeline(t, 1, tv1)
		p.play("commit")
		p.dropResult(true)
		w := p.workers[0]
		w.producer.Close()
		w.producer = p.connect(w.name, kgo.TransactionalID(w.name))
		p.play("commit")
		p.finds(mismatch{explain.InputPassed, explain.NoSeekBack, 1, 1})
	})
}

// A program that is killed while its write hangs has not committed the input, and may repeat the work with other records.
func TestWhenADroppedWriteIsALoss(t *testing.T) {
	for name, c := range map[string]struct {
		then           string
		acks           int16
		goesOn, isLost bool
	}{
		"it hangs, and a new producer follows": {"hang", -1, false, false},
		"it hangs, and its producer goes on":   {"hang", -1, true, true},
		"its connection is closed":             {"close", -1, true, true},
		"it has acks=0":                        {"hang", 0, false, true},
	} {
		t.Run(name, func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				s := newStage(t, 1, keepForever)
				p := s.init("app", "")
				s.servers[0].Fault(t, "drop api=Produce topic=orders then="+c.then)
				conn, err := s.servers[0].Dial(t.Context(), "tcp", s.servers[0].Address())
				s.must(err)
				request := p.request()
				request.Version, request.Acks = 9, c.acks
				_, err = conn.Write(kmsg.NewRequestFormatter(kmsg.FormatterClientID("app")).AppendRequest(nil, request, 1))
				s.must(err)
				tick()
				s.must(conn.Close())
				if !c.goesOn {
					p = s.init("app", "")
				}
				p.value = "has a random id"
				s.must(s.send(p))
				_, text := s.summary(s.ring.Kept(), 5)
				for _, text := range []string{text, s.brief()} {
					claimsLoss := strings.Contains(text, "are lost") || strings.Contains(text, "wait for the result")
					if claimsLoss != c.isLost || strings.Contains(text, "acks=0") != (c.acks == 0) || !c.isLost && !strings.Contains(text, "was dropped") {
						t.Errorf("want a loss: %t, got:\n%s", c.isLost, text)
					}
				}
			})
		})
	}
}
