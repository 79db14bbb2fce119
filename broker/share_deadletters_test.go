package broker

import (
	"fmt"
	"maps"
	"net/http/httptest"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"github.com/oncelog/oncelog/broker/internal/settings"
	"github.com/oncelog/oncelog/broker/share/deadletter"
	"github.com/oncelog/oncelog/broker/share/delivery"
	"github.com/oncelog/oncelog/log"
	"github.com/oncelog/oncelog/protocol/event"
	"github.com/oncelog/oncelog/protocol/record"
	"github.com/oncelog/oncelog/replication/cluster"
)

// lettersTo makes the named topic the dead-letter topic of the share group g, with copies of records and a delivery
// limit of 2. If configs is not nil, it also creates the topic with them.
func lettersTo(t *testing.T, b *core, name string, configs map[string]string) {
	t.Helper()
	if configs != nil {
		all := map[string]string{settings.DeadLetterEnable: "true"}
		maps.Copy(all, configs)
		spec := cluster.TopicSpec{Name: name, Partitions: 1, ReplicationFactor: 1, Configs: all}
		if err := b.createTopicAndWait(t.Context(), spec); err != nil {
			t.Fatal(err)
		}
	}
	group := map[string]string{
		"errors.deadletterqueue.topic.name": name, "errors.deadletterqueue.copy.record.enable": "true", "share.delivery.count.limit": "2",
	}
	if err := b.metadata.ReplaceConfigs(t.Context(), cluster.Resource{Type: cluster.GroupResource, Name: "g"}, group, false); err != nil {
		t.Fatal(err)
	}
	time.Sleep(time.Second)
}

// lettersIn returns one line for each dead letter in partition 0 of the named topic, with its quoted value and the
// values of its headers. It returns "" if there is no such topic.
func lettersIn(t *testing.T, b *core, name string) string {
	t.Helper()
	time.Sleep(time.Second)
	p, err := b.partitionByName(name, 0)
	if err != nil {
		return ""
	}
	stored, err := p.Log().Read(nil, 0, p.HighWatermark(), 1<<20, true)
	if err != nil {
		t.Fatal(err)
	}
	var all []string
	for ; len(stored) > 0; stored = stored[record.Batch(stored).Size():] {
		batch, _ := record.Peek(stored)
		for r, err := range batch.Records(nil) {
			if err != nil {
				t.Fatal(err)
			}
			line := fmt.Sprintf("%q", r.Value)
			for _, h := range r.Headers {
				line += " " + string(h.Value)
			}
			all = append(all, line)
		}
	}
	return strings.Join(all, "\n")
}

// letterEvents returns the descriptions of the broker's events about dead letters, one per line.
func letterEvents(b *core) string {
	var all []string
	for _, e := range b.Events().Kept() {
		if e.Action == event.DeadLetter {
			all = append(all, strings.TrimPrefix(e.String(), "Share group g "))
		}
	}
	return strings.Join(all, "\n")
}

func wantStart(t *testing.T, b *core, anna *sharer, start int64) {
	t.Helper()
	stored, err := shareStore{b}.Read(t.Context(), delivery.Key{Group: "g", Topic: anna.topic.ID}, anna.topic.partitions[0].Leadership().Epoch)
	if err != nil {
		t.Fatal(err)
	}
	state, err := delivery.New(stored, 0)
	if err != nil || state.Start() != start {
		t.Errorf("the stored state is %+v, want one that is done with %d records: %v", stored, start, err)
	}
}

func wantMetric(t *testing.T, b *core, line string) {
	t.Helper()
	w := httptest.NewRecorder()
	b.metrics.handler().ServeHTTP(w, httptest.NewRequest("GET", "/metrics", nil))
	if !strings.Contains(w.Body.String(), line+"\n") {
		t.Errorf("the metrics lack %s", line)
	}
}

var withEvents = map[string]string{"oncelog.events": "1000"}

func TestEachWayOfGivingUpWritesADeadLetter(t *testing.T) {
	const limit = `"b" t 0 1 g 2 Offset delivery count exceeded the threshold.`
	for name, giveUp := range map[string]func(anna *sharer) (letter string){
		"reject": func(anna *sharer) string {
			anna.ack(1, 1, delivery.Reject).fetch()
			return `"b" t 0 1 g 2 Offset rejected by client.`
		},
		"release": func(anna *sharer) string {
			anna.ack(1, 1, delivery.Release).fetch()
			return limit
		},
		"lock timeout": func(*sharer) string {
			time.Sleep(time.Minute)
			return limit
		},
		"closed session": func(anna *sharer) string {
			anna.b.shares.CloseSession("g", "anna")
			return limit
		},
		"gap": func(anna *sharer) string {
			anna.ack(1, 1, delivery.Gap).fetch()
			return ""
		},
	} {
		sharing(t, withEvents, []string{"ab"}, func(t *testing.T, b *core, member func(string) *sharer) {
			lettersTo(t, b, "dlq.t", map[string]string{})
			anna := member("anna")
			want(t, name, anna.fetch(), "0-1x1")
			want(t, name, anna.ack(0, 0, delivery.Accept).ack(1, 1, delivery.Release).fetch(), "1-1x2")
			letter := giveUp(anna)
			want(t, name, lettersIn(t, b, "dlq.t"), letter)
			wantStart(t, b, anna, 2)
			if letter != "" {
				want(t, name, letterEvents(b), "wrote offset 1 of t-0 to its dead-letter topic, at offset 0 of dlq.t-0")
				wantMetric(t, b, `kafka_server_sharegroupmetrics_deadletterqueuerecordcount_total{group="g"} 1`)
			}
		})
	}
}

// If the settings allow no dead letter for a rejected record, the share group archives the record, as in Kafka, and an
// event and a metric report the loss.
func TestLostDeadLettersAreReported(t *testing.T) {
	for _, c := range []struct {
		topic   string
		configs map[string]string
		level   int16
		reason  string
	}{
		{"dlq.t", nil, 2, "topic dlq.t does not exist"},
		{"dlq.t", map[string]string{settings.DeadLetterEnable: "false"}, 2, "does not have errors.deadletterqueue.group.enable=true"},
		{"letters", map[string]string{}, 2, `does not begin with "dlq."`},
		{"dlq.t", map[string]string{"max.message.bytes": "100"}, 2, "MESSAGE_TOO_LARGE"},
		{"dlq.t", map[string]string{"cleanup.policy": "compact"}, 2, "INVALID_RECORD"},
		{"dlq.t", map[string]string{}, 1, "require share.version=2"},
	} {
		sharing(t, withEvents, []string{"ab"}, func(t *testing.T, b *core, member func(string) *sharer) {
			if err := b.metadata.SetFeature(t.Context(), cluster.ShareVersion, c.level); err != nil {
				t.Fatal(err)
			}
			lettersTo(t, b, c.topic, c.configs)
			anna := member("anna")
			anna.fetch()
			want(t, c.reason, anna.ack(0, 1, delivery.Reject).fetch(), "")
			want(t, c.reason, lettersIn(t, b, c.topic), "")
			wantStart(t, b, anna, 2)
			if got := letterEvents(b); !strings.HasPrefix(got, "could not write offset") || !strings.Contains(got, c.reason) {
				t.Errorf("the events are %q, want a loss because of %q", got, c.reason)
			}
			wantMetric(t, b, `oncelog_dead_letters_lost_total{group="g"} 2`)
		})
	}
}

func TestDeadLetterTopicIsCreated(t *testing.T) {
	settings := map[string]string{"errors.deadletterqueue.auto.create.topics.enable": "true", "errors.deadletterqueue.topic.name.prefix": ""}
	sharing(t, settings, []string{"a"}, func(t *testing.T, b *core, member func(string) *sharer) {
		lettersTo(t, b, "letters", nil)
		anna := member("anna")
		anna.fetch()
		anna.ack(0, 0, delivery.Reject).fetch()
		want(t, "letters", lettersIn(t, b, "letters"), `"a" t 0 0 g 1 Offset rejected by client.`)
	})
}

// A rejected record that is too large or already deleted gets a dead letter without its value, and the dead letters of
// its neighbors keep theirs.
func TestDeadLettersWithoutValues(t *testing.T) {
	sharing(t, withEvents, []string{"a"}, func(t *testing.T, b *core, member func(string) *sharer) {
		put(t, b, "t", 0, batchOf(record.NoProducer(), "b", strings.Repeat("x", 900), "d"), nil)
		lettersTo(t, b, "dlq.t", map[string]string{"max.message.bytes": "1000"})
		anna := member("anna")
		want(t, "fetch", anna.fetch(), "0-3x1")
		if _, err := anna.topic.partitions[0].DeleteRecords(t.Context(), 1); err != nil {
			t.Fatal(err)
		}
		anna.fetch() // the leader notices the deletion
		anna.ack(0, 3, delivery.Reject).fetch()
		const rest = " g 1 Offset rejected by client."
		want(t, "letters", lettersIn(t, b, "dlq.t"), `"" t 0 0`+rest+"\n"+`"b" t 0 1`+rest+"\n"+`"" t 0 2`+rest+"\n"+`"d" t 0 3`+rest)
		for _, reason := range []string{"offset 0 of dlq.t-0, without key and value: the record was deleted", "the record is too large"} {
			if got := letterEvents(b); !strings.Contains(got, reason) {
				t.Errorf("the events are %q, want %q", got, reason)
			}
		}
	})
}

// If a share group member rejects a range that includes a transaction marker, only the records get dead letters.
func TestMarkersGetNoDeadLetters(t *testing.T) {
	sharing(t, nil, nil, func(t *testing.T, b *core, member func(string) *sharer) {
		lettersTo(t, b, "dlq.t", map[string]string{})
		anna := member("anna")
		if err := anna.topic.partitions[0].AppendMarker(t.Context(), log.Marker{ProducerID: 7}, nil); err != nil {
			t.Fatal(err)
		}
		put(t, b, "t", 0, batchOf(record.NoProducer(), "a"), nil)
		want(t, "fetch", anna.fetch(), "0-1x1")
		anna.ack(0, 1, delivery.Reject).fetch()
		want(t, "letters", lettersIn(t, b, "dlq.t"), `"a" t 0 1 g 1 Offset rejected by client.`)
		wantStart(t, b, anna, 2)
	})
}

// A group's config applies to its dead letters as soon as DescribeConfigs shows it, also while the broker still opens other topics.
func TestDeadLettersUseTheNewestGroupConfig(t *testing.T) {
	sharing(t, withEvents, []string{"ab"}, func(t *testing.T, b *core, _ func(string) *sharer) {
		lettersTo(t, b, "dlq.t", map[string]string{})
		for _, copies := range []bool{false, true} {
			synctest.Wait()
			older := b.topics.load()
			configs := map[string]string{
				"errors.deadletterqueue.topic.name": "dlq.t", "errors.deadletterqueue.copy.record.enable": fmt.Sprint(copies),
			}
			if err := b.metadata.ReplaceConfigs(t.Context(), cluster.Resource{Type: cluster.GroupResource, Name: "g"}, configs, false); err != nil {
				t.Fatal(err)
			}
			synctest.Wait()
			newest := b.topics.set.Swap(older)
			target, err := deadLetters{b}.target(t.Context(), deadletter.Source{Group: "g"})
			b.topics.set.Store(newest)
			if err != nil || target.Copy != copies {
				t.Errorf("%+v (%v), want Copy %v", target, err, copies)
			}
		}
	})
}
