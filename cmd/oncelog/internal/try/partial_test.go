package try

import (
	"slices"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/oncelog/oncelog/broker/fault"
	"github.com/oncelog/oncelog/broker/proxy"
	"github.com/oncelog/oncelog/cmd/oncelog/internal/try/judge"
	"github.com/oncelog/oncelog/cmd/oncelog/internal/try/plan"
	"github.com/oncelog/oncelog/cmd/oncelog/internal/try/story"
	"github.com/oncelog/oncelog/protocol/record"
)

// sendTo makes traffic observe a Produce with the record "a" for each of the topics, and returns a function for its response.
// A topic that ends in "!" is rejected. rule is the fault that hits the request, or "". It requires virtual time.
func sendTo(t *testing.T, traffic *traffic, rule, topics string) (respond func()) {
	request, response := &kmsg.ProduceRequest{Version: 7, Acks: -1}, &kmsg.ProduceResponse{Version: 7}
	m := proxy.Message{Event: &fault.Event{Key: request.Key(), Version: request.Version}}
	for i, word := range strings.Fields(topics) {
		topic, rejected := strings.CutSuffix(word, "!")
		batch := record.NewBuilder(record.NoProducer())
		batch.Append(record.Record{Key: []byte("a")})
		sent := []kmsg.ProduceRequestTopicPartition{{Partition: int32(i), Records: batch.Build()}}
		got := []kmsg.ProduceResponseTopicPartition{{Partition: int32(i)}}
		if rejected {
			got[0].ErrorCode = kerr.RecordListTooLarge.Code
		}
		request.Topics = append(request.Topics, kmsg.ProduceRequestTopic{Topic: topic, Partitions: sent})
		response.Topics = append(response.Topics, kmsg.ProduceResponseTopic{Topic: topic, Partitions: got})
		m.Event.Parts = append(m.Event.Parts, fault.Part{Topic: topic, Partition: int32(i)})
	}
	if rule != "" {
		parsed, err := fault.Parse(rule)
		if err != nil {
			t.Fatal(err)
		}
		m.Hit = &fault.Hit{Act: parsed.Act, Rule: parsed}
	}
	m.Raw = kmsg.NewRequestFormatter().AppendRequest(nil, request, 1)[4:]
	time.Sleep(time.Millisecond)
	traffic.observe(1, m)
	return func() {
		m.Raw, m.Answer = response.AppendTo([]byte{0, 0, 0, 1}), true
		time.Sleep(time.Millisecond)
		traffic.observe(1, m)
	}
}

const rejectReceipts = "error api=Produce topic=receipts code=RECORD_LIST_TOO_LARGE"

// afterPartialError runs test after a Produce that has failed for receipts and not for audit, in each order of these topics.
func afterPartialError(t *testing.T, test func(*testing.T, *traffic)) {
	for _, topics := range []string{"receipts! audit", "audit receipts!"} {
		t.Run(topics, func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				traffic := newTraffic()
				sendTo(t, traffic, rejectReceipts, topics)()
				test(t, traffic)
			})
		})
	}
}

func twoOutputs(traffic *traffic) *judge.Observation {
	once := map[string]int{"a": 1}
	return &judge.Observation{Story: traffic.story(), Outputs: []string{"receipts", "audit"}, Producer: true,
		Usual: []judge.Yield{{Effect: "receipts", Counts: once}, {Effect: "audit", Counts: once}}}
}

func TestPartialErrorIsEvidenceOnlyForRejectedTopics(t *testing.T) {
	const failed = judge.FailedWrite | judge.PassableWrite
	const rejected, lost = failed | judge.RejectedWrite, judge.UncertainWrite | judge.LostAck
	for name, c := range map[string]struct {
		rule, topics    string
		responds        bool
		receipts, audit judge.Situations
	}{
		"the first topic":  {rejectReceipts, "receipts! audit", true, rejected, 0},
		"the second topic": {rejectReceipts, "audit receipts!", true, rejected, 0},
		"one partition":    {rejectReceipts + " partition=2", "audit receipts receipts!", true, rejected, 0},
		"no response":      {rejectReceipts, "audit receipts!", false, failed, 0},
		"a second rule":    {rejectReceipts, "audit! receipts!", true, rejected, rejected},
		"a lost request":   {"drop topic=receipts", "audit receipts", false, failed, failed},
		"a lost response":  {"lose-response topic=receipts", "audit receipts", true, lost, lost},
	} {
		synctest.Test(t, func(t *testing.T) {
			traffic := newTraffic()
			if respond := sendTo(t, traffic, c.rule, c.topics); c.responds {
				respond()
			}
			if got := twoOutputs(traffic).Situations(); got["receipts"] != c.receipts || got["audit"] != c.audit {
				t.Errorf("%s: %v, want %d for receipts and %d for audit", name, got, c.receipts, c.audit)
			}
		})
	}
}

func TestPartialErrorExplainsOnlyTheLossOfARejectedRecord(t *testing.T) {
	afterPartialError(t, func(t *testing.T, traffic *traffic) {
		e := twoOutputs(traffic)
		causes := e.Causes(1, []judge.Wrong{{Effect: "receipts", Lost: []string{"a"}}, {Effect: "audit", Lost: []string{"a"}}})
		if len(causes) != 1 || causes[0].Name != "gives-up" || !slices.Equal(causes[0].Effects, []string{"receipts"}) {
			t.Errorf("the causes are %+v", causes)
		}
		if harm := e.HarmWithoutFailure(0); len(harm) != 1 || !strings.Contains(harm[0].What, "rejected a for receipts") {
			t.Errorf("as a baseline: %+v", harm)
		}
	})
}

func TestPartialErrorExplainsTheDuplicateOfAServedRecord(t *testing.T) {
	afterPartialError(t, func(t *testing.T, traffic *traffic) {
		sendTo(t, traffic, "", "receipts audit")()
		causes := twoOutputs(traffic).Causes(1, []judge.Wrong{{Effect: "audit", Doubled: []string{"a"}}})
		if len(causes) != 1 || causes[0].Name != "resent-with-rejected" {
			t.Errorf("the causes are %+v", causes)
		}
	})
}

func TestPartialErrorAwaitsTheRetryOfTheRejectedRecord(t *testing.T) {
	afterPartialError(t, func(t *testing.T, traffic *traffic) {
		if steps, _ := traffic.progressed(); steps != 1 {
			t.Errorf("%d steps of progress, want that of the served record", steps)
		}
		for _, topic := range []string{"audit", "receipts"} {
			sendTo(t, traffic, "", topic)()
			time.Sleep(time.Second)
			if quiet := traffic.quiet(); (quiet > 0) != (topic == "receipts") {
				t.Errorf("after a write to %s, the program is quiet for %v", topic, quiet)
			}
		}
	})
}

func TestPartialErrorDoesNotHideTheWriteOfAHandler(t *testing.T) {
	afterPartialError(t, func(t *testing.T, traffic *traffic) {
		want := []story.Step{{API: "Produce", Topic: "audit", Nth: 1}}
		if got := new(plan.Learned).HandlerWrites(traffic.story()); !slices.Equal(got, want) {
			t.Errorf("%v, want %v", got, want)
		}
	})
}

func TestPartialErrorCountsAsOneRequestInARepeatedRun(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		traffic := newTraffic()
		sendTo(t, traffic, "", "receipts receipts!")()
		sendTo(t, traffic, rejectReceipts, "audit receipts!")()
		traffic.note(1, story.Killed, "SIGKILL")
		run, f := traffic.story(), plan.Failure{Act: "reject-killed", Step: story.Step{API: "Produce", Topic: "receipts", Nth: 2}}
		if got := atSameRequest(f, run, run); got != f {
			t.Errorf("%s, want %s", got, f)
		}
		past, step := traceOf(run, run), f.Step
		if past.retarget(&step, run, false); step != f.Step || past.inAll[0] != (tally{f.Step, 3}) {
			t.Errorf("%s with the counts %v, want %s", step, past.inAll, f.Step)
		}
	})
}
