package explain

import (
	"context"
	"fmt"
	"slices"
	"strings"
	"time"

	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/oncelog/oncelog/protocol/event"
	"github.com/oncelog/oncelog/testkit/internal/history"
)

// An outage is a partition of which no majority of the replicas is up.
type outage struct {
	topic     string
	partition int32
	internal  bool
	replicas  int
	down      []int32
	since     int64 // when the last of these brokers failed; 0 if no event shows it
}

// metadataOf returns the brokers and all topics. A paused broker does not respond, so it tries several.
func metadataOf(ctx context.Context, client *kgo.Client) (cluster kadm.Metadata, err error) {
	for range 3 {
		one, cancel := step(ctx, answerTime)
		cluster, err = kadm.NewClient(client).Metadata(one)
		cancel()
		if err == nil {
			break
		}
	}
	return cluster, err
}

// outagesOf returns the partitions without a majority, those of users first. The events show a failure before the metadata does.
func outagesOf(cluster kadm.Metadata, h *history.History) (found []outage) {
	failed := map[int32]int64{}
	for _, e := range h.Down() {
		failed[e.Node] = e.At
	}
	var internal []outage
	listed := cluster.Brokers.NodeIDs()
	for _, t := range cluster.Topics.Sorted() {
		for _, part := range t.Partitions.Sorted() {
			o := outage{topic: t.Topic, partition: part.Partition, internal: t.IsInternal, replicas: len(part.Replicas)}
			for _, node := range slices.Sorted(slices.Values(part.Replicas)) {
				if at, down := failed[node]; down || !slices.Contains(listed, node) {
					o.down = append(o.down, node)
					o.since = max(o.since, at)
				}
			}
			switch {
			case len(o.down) == 0 || o.needs() <= 0:
			case o.internal:
				internal = append(internal, o)
			default:
				found = append(found, o)
			}
		}
	}
	return append(found, internal...)
}

// findOutages is like outagesOf, but does not count replicas that are being added, which have no vote yet. After an unclean
// election, these are all but the survivor. If no broker lists the reassignments, all replicas count.
func findOutages(ctx context.Context, client *kgo.Client, cluster kadm.Metadata, h *history.History) (found []outage) {
	suspected := outagesOf(cluster, h)
	if len(suspected) == 0 {
		return nil
	}
	up := slices.DeleteFunc(cluster.Brokers.NodeIDs(), func(node int32) bool { return slices.Contains(suspected[0].down, node) })
	adding := addingReplicas(ctx, client, up)
	for _, o := range suspected {
		added := adding[o.topic][o.partition]
		o.replicas -= len(added)
		o.down = slices.DeleteFunc(o.down, func(node int32) bool { return slices.Contains(added, node) })
		if len(o.down) > 0 && o.needs() > 0 {
			found = append(found, o)
		}
	}
	return found
}

// addingReplicas returns the replicas that are being added, by topic and partition, from the first of brokers that lists
// them. It returns nil if none does. It does not look for the controller, because the cluster may have none.
func addingReplicas(ctx context.Context, client *kgo.Client, brokers []int32) map[string]map[int32][]int32 {
	ctx, cancel := step(ctx, answerTime)
	defer cancel()
	for _, node := range brokers {
		resp, err := kmsg.NewPtrListPartitionReassignmentsRequest().RequestWith(ctx, client.Broker(int(node)))
		if err != nil || resp.ErrorCode != 0 {
			continue
		}
		adding := map[string]map[int32][]int32{}
		for _, t := range resp.Topics {
			adding[t.Topic] = map[int32][]int32{}
			for _, p := range t.Partitions {
				adding[t.Topic][p.Partition] = p.AddingReplicas
			}
		}
		return adding
	}
	return nil
}

// WithoutMajority returns the partitions of an oncelog cluster that have no majority among the brokers that cluster lists.
func WithoutMajority(ctx context.Context, client *kgo.Client, cluster kadm.Metadata) (stopped []Stopped) {
	h := history.New(nil)
	a := Audit{history: h, outages: findOutages(ctx, client, cluster, h)}
	for _, x := range a.unavailable(func(*event.Event) bool { return true }) {
		stopped = append(stopped, *x.Stopped)
	}
	return stopped
}

// needs returns how many brokers must come back.
func (o *outage) needs() int { return o.replicas/2 + 1 - (o.replicas - len(o.down)) }

// needed names the brokers that must come back.
func (o *outage) needed() string {
	list := strings.ReplaceAll(strings.Trim(fmt.Sprint(o.down), "[]"), " ", " and ")
	switch {
	case len(o.down) == 1:
		return "broker " + list
	case o.needs() == len(o.down):
		return "brokers " + list
	}
	return fmt.Sprintf("%d of the brokers %s", o.needs(), list)
}

func (o *outage) advice() string {
	text := "start or reconnect " + o.needed() + ": until then, no retry can succeed"
	if o.replicas < 3 {
		text += ". A topic needs three replicas to survive the failure of a broker"
	}
	return text
}

// explains reports whether the outage is the reason for the rejection e.
func (o *outage) explains(e *history.Rejection) bool {
	codes := []*kerr.Error{kerr.LeaderNotAvailable, kerr.NotLeaderForPartition, kerr.NotEnoughReplicas, kerr.RequestTimedOut}
	here := e.Topic == o.topic && (e.Partition == o.partition || e.Partition < 0)
	if stored := e.Offset >= 0; stored || e.Injected {
		return false
	}
	return here && e.At >= o.since && slices.Contains(codes, kerr.TypedErrorForCode(e.Code))
}

// unavailable returns one explanation for each set of partitions of a topic that satisfy wanted and need the same brokers.
func (a *Audit) unavailable(wanted func(*event.Event) bool) (found []Explanation) {
	down := factsOf(a.history.Down()...)
	seen := map[[2]string]int{}
	for _, o := range a.outages {
		e := event.Of(event.Leader)
		e.Topic, e.Partition = o.topic, o.partition
		e.At = time.Now().UnixNano()
		if !wanted(&e) {
			continue
		}
		key := [2]string{o.topic, o.needed()}
		if _, ok := seen[key]; !ok {
			seen[key] = len(found)
			stopped := &Stopped{At: time.Now().UTC(), Topic: o.topic, Down: o.down, Needs: o.needed()}
			found = append(found, Explanation{Problem: Unavailable, Stopped: stopped, Cause: NoMajority, Because: down, Do: o.advice()})
		}
		stopped := found[seen[key]].Stopped
		stopped.Partitions = append(stopped.Partitions, o.partition)
	}
	return found
}

// Stopped describes partitions of a topic that have no majority.
type Stopped struct {
	At         time.Time `json:"at"` // when this was checked
	Topic      string    `json:"topic"`
	Partitions []int32   `json:"partitions"`
	Down       []int32   `json:"down"`  // their brokers that are down or cut off
	Needs      string    `json:"needs"` // those that must come back, in words
}

func (s *Stopped) title() string {
	text := fmt.Sprintf("%s-%d", s.Topic, s.Partitions[0])
	if more := len(s.Partitions) - 1; more > 0 {
		return fmt.Sprintf("%s and %d more of the topic's partitions take no records: they need %s", text, more, s.Needs)
	}
	return text + " takes no records: it needs " + s.Needs
}
