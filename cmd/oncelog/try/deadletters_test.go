package try

import (
	"context"
	"encoding/json"
	"os"
	"slices"
	"strings"
	"testing"

	"github.com/twmb/franz-go/pkg/kgo"

	"github.com/oncelog/oncelog/cmd/oncelog/internal/deadletters"
	"github.com/oncelog/oncelog/conformance/sharegroup"
)

// rejecter is a share group consumer for tests that rejects an order if it cannot read it or write its receipt. With
// the argument "bare", it disables dead-letter copies.
func rejecter(ctx context.Context) error {
	c, err := sharerClient()
	if err != nil {
		return err
	}
	for {
		orders := c.PollFetches(ctx).Records()
		if len(orders) > 0 && slices.Contains(os.Args, "bare") {
			if err := sharegroup.Configure(ctx, c, "payments", map[string]string{deadletters.CopyRecord: "false"}); err != nil {
				return err
			}
		}
		for _, order := range orders {
			if !json.Valid(order.Value) || c.ProduceSync(ctx, receipt(order)).FirstErr() != nil {
				order.Ack(kgo.AckReject)
			} else {
				order.Ack(kgo.AckAccept)
			}
		}
	}
}

// oncelog try counts a record that a share consumer rejects after an injected failure as lost, unless the dead-letter
// topic has a copy of it. A dead letter with only the offset is not enough.
func TestDeadLettersInTheVerdict(t *testing.T) {
	t.Parallel()
	for name, c := range map[string]struct {
		program, topic string
		loses          bool
		says           string
	}{
		"with copies":    {"rejecter", "dlq.orders", false, "a record went to dlq.orders instead"},
		"without copies": {"rejecter bare", "dlq.orders", true, "dlq.orders names only the offset of order-"},
		"without topic":  {"rejecter", "", true, "The program rejected a record"},
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			words := strings.Fields(c.program)
			s := settingsOf(t, words[0])
			s.Program = append(s.Program, words[1:]...)
			s.Runs, s.DeadLetterTopic = 8, c.topic
			s.BadRecords = !c.loses
			r, err := Do(t.Context(), Options{Store: Store{t.TempDir()}, Settings: s})
			if err != nil {
				t.Fatal(err)
			}
			var text strings.Builder
			r.Write(&text)
			if loses := r.Effects[0].Lost > 0; loses != c.loses || !strings.Contains(text.String(), c.says) {
				t.Errorf("it loses records: %t; want %t, and the words %q", loses, c.loses, c.says)
				tell(t, r)
			}
			if bad := r.BadRecords; bad != nil && (bad.Outcome != BadPutAside || !slices.Equal(bad.Topics, []string{c.topic})) {
				t.Errorf("the bad records: %+v", bad)
			}
		})
	}
}

func TestWhichDeadLettersKeepARecord(t *testing.T) {
	order := &kgo.Record{Topic: "orders", Partition: 1, Offset: 7, Key: []byte("order-1"), Value: []byte("v")}
	letter := func(group, offset, value string) deadLetter {
		r := &kgo.Record{Topic: "dlq", Key: order.Key, Value: []byte(value)}
		for name, text := range map[string]string{"topic": "orders", "partition": "1", "offset": offset, "group": group} {
			r.Headers = append(r.Headers, kgo.RecordHeader{Key: "__dlq.errors." + name, Value: []byte(text)})
		}
		return letterOf(r, []*kgo.Record{order})
	}
	copied := letter("g", "7", "v")
	for name, c := range map[string]struct {
		letters        []deadLetter
		readers, usual []string
		want           int
	}{
		"a copy":                    {[]deadLetter{copied}, []string{"g"}, nil, 1},
		"written twice":             {[]deadLetter{copied, copied}, []string{"g"}, nil, 1},
		"accepted too early":        {nil, []string{"g"}, nil, 0},
		"no value":                  {[]deadLetter{letter("g", "7", "")}, []string{"g"}, nil, 0},
		"another offset":            {[]deadLetter{letter("g", "8", "v")}, []string{"g"}, nil, 0},
		"another group":             {[]deadLetter{letter("h", "7", "v")}, []string{"g"}, nil, 0},
		"only one of two groups":    {[]deadLetter{copied}, []string{"g", "h"}, nil, 0},
		"a consumer reads it too":   {[]deadLetter{copied}, []string{"g", ""}, nil, 0},
		"also without any failure":  {[]deadLetter{copied}, []string{"g"}, []string{"order-1"}, 0},
		"the program never read it": {[]deadLetter{copied}, nil, nil, 0},
	} {
		if got := countKept(c.letters, []*kgo.Record{order}, map[string][]string{"orders": c.readers}, c.usual); got != c.want {
			t.Errorf("%s: %d records are kept, want %d", name, got, c.want)
		}
	}
}
