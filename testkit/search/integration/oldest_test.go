package integration

import (
	"errors"
	"slices"
	"testing"
	"testing/synctest"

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
