package broker

import (
	"fmt"
	"testing"

	"github.com/oncelog/oncelog/internal/fetching"
)

func TestAClearComparesAGroupOnlyWithWhatItClaims(t *testing.T) {
	for _, topics := range []int{10, 1000} {
		plan, ofTopic := &clearPlan{ranges: map[namedPartition]clearRange{}}, map[string][]clearRange{}
		for i := range 2 * topics {
			r := clearRange{namedPartition: namedPartition{fmt.Sprint("t", i/2), int32(i % 2)}, To: 1}
			plan.ranges[r.namedPartition], ofTopic[r.Topic] = r, append(ofTopic[r.Topic], r)
		}
		for want, claims := range map[string][]namedPartition{
			"[]":               {{"deleted", 0}, {"deleted", fetching.AnyIndex}},
			"[t1-1]":           {{"t1", 1}, {"t1", 1}},
			"[t1-0 t2-0 t2-1]": {{"t2", 1}, {"t2", fetching.AnyIndex}, {"t1", 0}},
		} {
			if got := fmt.Sprint(plan.claimedBy(groupPosition{Claimed: claims}, ofTopic)); got != want {
				t.Errorf("%d topics, claims %v: got %s, want %s", topics, claims, got, want)
			}
		}
	}
}
