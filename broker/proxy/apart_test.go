package proxy

import (
	"context"
	"errors"
	"fmt"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kgo"

	"github.com/oncelog/oncelog/broker/fault"
)

// A bump-epoch rule, whether immediate or triggered by a Produce request, fences the producer of an open transaction,
// so that its next write fails.
func TestBumpEpochMakesAZombie(t *testing.T) {
	for _, line := range []string{"bump-epoch txid=pay", "bump-epoch txid=pay api=Produce"} {
		synctest.Test(t, func(t *testing.T) {
			s := newStand(t)
			client := s.client(kgo.TransactionalID("pay"))
			if err := client.BeginTransaction(); err != nil {
				t.Fatal(err)
			}
			s.produce(client, "a")
			id := s.rule(line)
			if line == "bump-epoch txid=pay" {
				s.outcome(id)
			}
			err := client.ProduceSync(t.Context(), &kgo.Record{Topic: "orders", Value: []byte("b")}).FirstErr()
			if !errors.Is(err, kerr.ProducerFenced) && !errors.Is(err, kerr.InvalidProducerEpoch) {
				t.Errorf("%s: the zombie was told %v", line, err)
			}
			if got := s.outcome(id); !strings.HasPrefix(got, "a newer producer of pay has producer id ") {
				t.Errorf("%s: %s", line, got)
			}
		})
	}
}

// lasting is an Inside whose faults last until they are ended.
type lasting struct{ log chan string }

func (l lasting) Check(r fault.Rule) error {
	if r.Match.Node != nil && *r.Match.Node != 1 {
		return fmt.Errorf("there is no broker %d", *r.Match.Node)
	}
	return nil
}

func (l lasting) Do(_ context.Context, r fault.Rule, e fault.Event) (string, End, error) {
	l.log <- fmt.Sprintf("%s %s", r.Act, e.API())
	return "begun", func(context.Context) (string, error) {
		l.log <- "ended"
		return "ended", nil
	}, nil
}

// A pause or kill fault in a broker ends when its duration expires or its rule is removed. The rule can fire
// immediately, on a request or on its response.
func TestWhatIsDoneApartLasts(t *testing.T) {
	for line, want := range map[string]string{
		"pause for=1s":                        "pause , ended, produced",
		"pause for=1h":                        "pause , produced, ended", // when the rule is removed
		"kill api=Produce for=1s":             "kill Produce, produced, ended",
		"kill api=Produce at=response for=1s": "kill Produce, produced, ended",
	} {
		synctest.Test(t, func(t *testing.T) {
			s, inside := newStand(t), lasting{make(chan string, 9)}
			client := s.ready()
			s.proxy.config.Inside = inside
			id := s.rule(line)
			if !strings.Contains(line, "api=") {
				time.Sleep(2 * time.Second)
			}
			s.produce(client, "a")
			inside.log <- "produced"
			s.want("outcome", s.outcome(id), "begun")
			time.Sleep(2 * time.Second)
			s.faults.Clear()
			synctest.Wait()
			close(inside.log)
			var all []string
			for one := range inside.log {
				all = append(all, one)
			}
			s.want(line, strings.Join(all, ", "), want)
		})
	}
}

func TestWhatCannotBeDoneIsRefused(t *testing.T) {
	c := Config{}
	for line, want := range map[string]string{"drop": "", "bump-epoch txid=a": "", "kill": "only oncelog dev --faults"} {
		if err := c.Check(rule(t, line)); (err == nil) != (want == "") || err != nil && !strings.Contains(err.Error(), want) {
			t.Errorf("%s: %v, want %q", line, err, want)
		}
	}
	c.Inside = lasting{}
	if err := c.Check(rule(t, "kill node=7")); err == nil || err.Error() != "there is no broker 7" {
		t.Errorf("kill of nobody: %v", err)
	}
}

func rule(t *testing.T, line string) fault.Rule {
	t.Helper()
	r, err := fault.Parse(line)
	if err != nil {
		t.Fatal(err)
	}
	return r
}
