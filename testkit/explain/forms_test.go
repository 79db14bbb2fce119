package explain_test

import (
	"context"
	"encoding/binary"
	"fmt"
	"io"
	"maps"
	"slices"
	"strings"
	"sync"
	"testing"
	"testing/synctest"
	"time"

	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/oncelog/oncelog/broker/fault"
	"github.com/oncelog/oncelog/internal/testing/readtest"
	"github.com/oncelog/oncelog/protocol/event"
	"github.com/oncelog/oncelog/protocol/record"
	"github.com/oncelog/oncelog/testkit/explain"
)

// faultForms returns each fault of single requests with each of its options. Delays outlast the timeout of a pairWriter.
var faultForms = sync.OnceValue(func() (forms []string) {
	seen := map[string]bool{}
	_, err := fault.Parse("none-of-them") // its error lists the table of faults
	_, names, _ := strings.Cut(err.Error(), "the faults are ")
	for name := range strings.SplitSeq(names, ", ") {
		act := fault.Act(name)
		if act.Apart() || act == fault.UnknownID {
			continue
		}
		before := len(forms)
		for _, option := range []string{"", " at=request", " at=response", " then=hang"} {
			for _, argument := range []string{" for=3s", " code=REQUEST_TIMED_OUT", ""} {
				form := string(act) + option + argument
				if rule, err := fault.Parse(form + " api=Produce"); err == nil {
					if !seen[rule.String()] {
						seen[rule.String()], forms = true, append(forms, form)
					}
					break
				}
			}
		}
		if len(forms) == before {
			panic("add the arguments of the fault " + act)
		}
	}
	return forms
})

const pairsTopic = "pairs"

// A pairWriter writes to two partitions in one request, without idempotence, and retries each that has failed.
type pairWriter struct {
	*stage
	network     *faultyNetwork
	acks        int16
	correlation int32
	accepted    map[string]bool // the values for which it got an acknowledgment, or needed none
}

func (s *stage) newPairWriter(network *faultyNetwork) *pairWriter {
	s.must(s.servers[0].EnsureTopic(s.t.Context(), pairsTopic, 2))
	return &pairWriter{stage: s, network: network, acks: 1, accepted: map[string]bool{}}
}

// write sends two new records to node, with a fault unless form is empty. The retries go to the other brokers in turn.
func (w *pairWriter) write(form string, node int32) {
	if form != "" {
		w.must(w.network.add(form + " api=Produce topic=" + pairsTopic))
	}
	values := map[int32]string{0: fmt.Sprint("a", w.correlation), 1: fmt.Sprint("b", w.correlation)}
	for tries := 0; len(values) > 0; tries++ {
		if tries == 30 {
			w.t.Fatal("no broker takes the records")
		}
		for _, partition := range w.send(node, values) {
			w.accepted[values[partition]] = true
			delete(values, partition)
		}
		node = node%int32(len(w.servers)) + 1
		<-time.After(time.Second) // the backoff, in virtual time
	}
	<-time.After(5 * time.Second) // for a delayed request
}

// send returns the partitions that have accepted their value.
func (w *pairWriter) send(node int32, values map[int32]string) (accepted []int32) {
	t := kmsg.ProduceRequestTopic{Topic: pairsTopic}
	for _, partition := range slices.Sorted(maps.Keys(values)) {
		builder := record.NewBuilder(record.BuilderOptions{ProducerID: -1, ProducerEpoch: -1, BaseSequence: -1})
		builder.Append(record.Record{Timestamp: time.Now().UnixMilli(), Value: []byte(values[partition])})
		t.Partitions = append(t.Partitions, kmsg.ProduceRequestTopicPartition{Partition: partition, Records: builder.Build()})
	}
	conn, err := w.network.Dial(w.t.Context(), "tcp", w.network.proxy.AddressOf(node))
	w.must(err)
	defer conn.Close()
	w.must(conn.SetDeadline(time.Now().Add(1500 * time.Millisecond)))
	w.correlation++
	request := &kmsg.ProduceRequest{Version: 8, Acks: w.acks, TimeoutMillis: 30_000, Topics: []kmsg.ProduceRequestTopic{t}}
	_, err = conn.Write(kmsg.NewRequestFormatter(kmsg.FormatterClientID("twins")).AppendRequest(nil, request, w.correlation))
	w.must(err)
	var size int32
	if err := binary.Read(conn, binary.BigEndian, &size); w.acks == 0 {
		return slices.Collect(maps.Keys(values))
	} else if err != nil {
		return nil
	}
	frame, response := make([]byte, size), kmsg.ProduceResponse{Version: request.Version}
	if _, err := io.ReadFull(conn, frame); err != nil {
		return nil
	}
	w.must(response.ReadFrom(frame[4:]))
	for _, p := range response.Topics[0].Partitions {
		if p.ErrorCode == 0 {
			accepted = append(accepted, p.Partition)
		}
	}
	return accepted
}

// harm returns how many records the logs show as lost and as duplicated.
func (w *pairWriter) harm() map[explain.Problem]int {
	reader, err := kgo.NewClient(w.optionsFor("asks")...)
	w.must(err)
	defer reader.Close()
	stored, harm := map[string]int{}, map[explain.Problem]int{}
	for _, r := range readtest.ToEnd(w.t, reader, kgo.ReadUncommitted(), pairsTopic) {
		stored[string(r.Value)]++
	}
	for value := range w.accepted {
		if n := stored[value]; n == 0 {
			harm[explain.Lost]++
		} else if n > 1 {
			harm[explain.Duplicated] += n - 1
		}
	}
	return harm
}

// judge compares the problems of its topic with the logs, counts them in seen, and returns the other problems.
func (w *pairWriter) judge(found []explain.Explanation, seen map[string]int) (others []explain.Explanation) {
	claimed, harm := map[explain.Problem]int{}, w.harm()
	for _, x := range found {
		switch {
		case x.Batch != nil && x.Batch.Topic == pairsTopic:
			claimed[x.Problem]++
			seen[string(x.Problem)+" in a pair"]++
		case w.acks == 0 && strings.HasPrefix(x.Records, "not stored"): // one rejection stands for the whole request
			claimed[explain.Lost] += 2
		default:
			others = append(others, x)
		}
	}
	if !maps.Equal(claimed, harm) {
		w.t.Errorf("claimed %v, want %v:\n%s", claimed, harm, textOf(w.t, found...))
	}
	return others
}

func TestEachFaultOfAProduceRequest(t *testing.T) {
	seen := map[string]int{}
	for _, form := range faultForms() {
		for _, acks := range []int16{-1, 0} {
			t.Run(fmt.Sprint(form, " acks=", acks), func(t *testing.T) {
				synctest.Test(t, func(t *testing.T) {
					s := newStage(t, 1, keepForever)
					w := s.newPairWriter(s.newFaultyNetwork())
					w.acks = acks
					w.write(form, 1)
					found, _ := s.why()
					w.judge(found, seen)
				})
			})
		}
	}
	t.Log(seen)
}

// The isolated leader of one partition rejects the other, which it does not lead.
func TestEachFaultOfAWriteToAnIsolatedLeader(t *testing.T) {
	for _, form := range append([]string{""}, faultForms()...) {
		t.Run(form, func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				p := &pipeline{stage: newStage(t, 3, keepForever)}
				w, seen := p.newPairWriter(p.newFaultyNetwork()), map[string]int{}
				leader := p.leaderOf(pairsTopic)
				p.replaceLeader(pairsTopic, func() { w.write(form, leader) })
				found, _ := p.why()
				if w.judge(found, seen); form == "" && seen["lost in a pair"] != 1 {
					t.Errorf("found %v, want one loss", seen)
				}
			})
		})
	}
}

// The consumer gets each record once, so a repeat must name the fault, and must give no advice.
func TestEachFaultOfAFetch(t *testing.T) {
	for _, form := range faultForms() {
		t.Run(form, func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				p := &pipeline{stage: newStage(t, 1, keepForever)}
				p.write(3)
				p.network = p.newFaultyNetwork()
				p.must(p.network.add(form + " api=Fetch"))
				consumer := p.connect("anna", kgo.ConsumerGroup("g"), kgo.ConsumeTopics(topic),
					kgo.FetchMaxWait(500*time.Millisecond), kgo.RequestTimeoutOverhead(time.Second))
				got := len(p.pollThrough(consumer, 2))
				idle, cancel := context.WithTimeout(t.Context(), 20*time.Second)
				defer cancel()
				for idle.Err() == nil { // the consumer goes on fetching, and must get nothing more
					got += consumer.PollFetches(idle).NumRecords()
				}
				found, _ := p.readingProblems()
				if sent := p.ask(0, true).Sent.Readers[0]; got != 3 || len(found) != sent.Times-1 {
					t.Errorf("got %d records and %d problems: %s", got, len(found), sent.Text)
				}
				for _, x := range found {
					if x.Do != "" || len(x.Because) != 1 || x.Because[0].Event.Kind != event.Fault {
						t.Error(textOf(t, x))
					}
				}
			})
		})
	}
}
