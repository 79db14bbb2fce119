package unready

import (
	"slices"
	"testing"

	"github.com/twmb/franz-go/pkg/kmsg"
)

func TestARuleReplacesTheErrorOnlyOfRequestsThatItCanMatch(t *testing.T) {
	both := []kmsg.Key{kmsg.FindCoordinator, kmsg.InitProducerID}
	for _, c := range []struct {
		rule Rule
		want []kmsg.Key
	}{
		{Rule{}, both},
		{Rule{Match: Match{Client: "shop", Transactional: "id"}}, both},
		{Rule{Match: Match{APIs: []int16{kmsg.FindCoordinator.Int16()}}}, []kmsg.Key{kmsg.FindCoordinator}},
		{Rule{Match: Match{APIs: []int16{kmsg.InitProducerID.Int16()}}}, []kmsg.Key{kmsg.InitProducerID}},
		{Rule{Match: Match{Group: "g"}}, []kmsg.Key{kmsg.FindCoordinator}},
		{Rule{Match: Match{APIs: []int16{kmsg.Produce.Int16()}}}, nil},
		{Rule{Match: Match{Topic: "t"}}, nil},
		{Rule{Match: Match{Partition: new(int32)}}, nil},
		{Rule{Match: Match{Sequence: new(int32)}}, nil},
		{Rule{Match: Match{Acknowledges: "yes"}}, nil},
		{Rule{AtOnce: true}, nil},
	} {
		if got := keysOf(c.rule); !slices.Equal(got, c.want) {
			t.Errorf("%+v: got %v, want %v", c.rule, got, c.want)
		}
	}
}
