package integration

import (
	"errors"
	"fmt"
	"slices"
	"testing"
	"testing/synctest"
	"time"

	"github.com/twmb/franz-go/pkg/kgo"

	. "github.com/oncelog/oncelog/testkit/search"
)

func TestTheOldestRecordsAreCountedWithoutMarkers(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		w := newWorld(t, nil)
		w.create("orders", 2)
		for _, id := range []string{"a", "b", "c"} {
			client := w.begin(id)
			w.write(client, "orders", id+"1", id+"2")
			w.end(client, kgo.TryCommit)
		}
		w.deleteBefore("orders", 0, 1)
		all := []string{"c2", "c1", "b2", "b1", "a2"}
		for limit := 1; limit <= len(all)+1; limit++ {
			records, _ := w.page(Query{Oldest: true, Limit: limit})
			var got []string
			for _, r := range records {
				got = append(got, r.Value.Text)
			}
			if want := all[max(len(all)-limit, 0):]; !slices.Equal(got, want) {
				t.Errorf("limit %d: %v, want %v", limit, got, want)
			}
		}
		if _, err := w.Start(t.Context(), Query{Oldest: true, Text: "a"}); !errors.Is(err, ErrQuery) {
			t.Errorf("with a text: %v", err)
		}
	})
}

// From each kind of start, the newer pages have each later record once, and the cursor of such a page leads to the older ones.
func TestNewerPagesReachEachRecord(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		w := newWorld(t, nil)
		w.create("orders", 2)
		var third int64 // a time at which three records exist
		for _, id := range []string{"a", "b", "c"} {
			client := w.begin(id)
			w.write(client, "orders", id+"1")
			if id == "b" {
				third = time.Now().UnixMilli()
			}
			time.Sleep(time.Second)
			w.write(client, "orders", id+"2")
			w.end(client, kgo.TryCommit)
		}
		all := []string{"c2", "c1", "b2", "b1", "a2", "a1"}
		for limit := 1; limit <= len(all); limit++ {
			base := Query{Topics: []string{"orders"}, Partition: new(int32(0)), Limit: limit}
			oldest, atOffset, atTime := base, base, base
			oldest.Oldest, atOffset.AtOffset, atTime.AtTime = true, new(int64(0)), &third
			for q, newer := range map[*Query]int{&oldest: len(all) - limit, &atOffset: 5, &atTime: 3} {
				var got []string
				for _, end := w.page(*q); end.Newer != ""; {
					next, before := base, base
					next.After = end.Newer
					var records []*Record
					records, end = w.page(next)
					for _, r := range slices.Backward(records) {
						got = slices.Insert(got, 0, r.Value.Text)
					}
					before.Cursor = end.Next
					if older, _ := w.page(before); len(older) == 0 || older[0].Value.Text != all[newer] && len(got) == len(records) {
						t.Errorf("%+v: before %v come %s", q, got, valuesOf(older))
					}
				}
				if !slices.Equal(got, all[:newer]) {
					t.Errorf("%+v: the newer pages have %v, want %v", q, got, all[:newer])
				}
			}
		}
	})
}

// A partition that has ended on one page does not return on a later one.
func TestNewerPagesOfUnevenPartitionsHaveEachRecordOnce(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		w := newWorld(t, nil)
		w.create("orders", 4)
		client := w.newClient()
		var all []string
		for partition, count := range []int{1, 20, 0, 5} {
			for i := range count {
				value := fmt.Sprintf("%d@%02d", partition, i)
				all = append(all, value)
				w.must(client.ProduceSync(t.Context(), &kgo.Record{Topic: "orders", Partition: int32(partition), Value: []byte(value)}).FirstErr())
			}
		}
		for limit := 3; limit <= len(all); limit++ {
			var got []string
			for q := (Query{Oldest: true, Limit: limit}); len(got) <= len(all); {
				records, end := w.page(q)
				for _, r := range records {
					got = append(got, r.Value.Text)
				}
				if q = (Query{After: end.Newer, Limit: limit}); q.After == "" {
					break
				}
			}
			if slices.Sort(got); !slices.Equal(got, all) {
				t.Errorf("limit %d: the pages have %v", limit, got)
			}
		}
	})
}
