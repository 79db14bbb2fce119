package unready

import (
	"slices"
	"testing"

	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/oncelog/oncelog/broker/fault"
)

func TestARuleReplacesTheErrorOnlyOfRequestsThatItCanMatch(t *testing.T) {
	both := []kmsg.Key{kmsg.FindCoordinator, kmsg.InitProducerID}
	for line, want := range map[string][]kmsg.Key{
		"drop":                     both,
		"drop client=shop txid=id": both,
		"drop api=FindCoordinator": {kmsg.FindCoordinator},
		"drop api=InitProducerId":  {kmsg.InitProducerID},
		"drop group=g":             {kmsg.FindCoordinator},
		"drop api=Produce":         nil,
		"drop topic=t":             nil,
		"drop partition=0":         nil,
		"drop seq=0":               nil,
		"pause node=1 for=2s":      nil,
	} {
		rule, err := fault.Parse(line)
		if err != nil {
			t.Fatal(err)
		}
		if got := keysOf(rule); !slices.Equal(got, want) {
			t.Errorf("%s: got %v, want %v", line, got, want)
		}
	}
}
