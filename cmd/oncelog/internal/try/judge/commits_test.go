package judge

import (
	"testing"

	"github.com/twmb/franz-go/pkg/kgo"

	"github.com/oncelog/oncelog/broker/fault"
	"github.com/oncelog/oncelog/cmd/oncelog/internal/try/story"
)

func TestTheLastCommitOfAPartitionDecidesWhetherARecordIsPassed(t *testing.T) {
	e := Observation{
		Written: []*kgo.Record{{Topic: "orders", Offset: 2, Key: []byte("a")}},
		Story:   []story.Line{{API: story.APICall, Record: "a", Act: fault.Drop}},
	}
	for _, c := range []struct {
		partition int32
		offset    int64
		want      bool
	}{{0, 1, false}, {0, 4, true}, {1, 1, true}, {0, 2, false}, {1, 9, false}, {0, 5, true}} {
		parts := []story.Part{{Topic: "orders", Partition: c.partition, Offset: c.offset}}
		e.Story = append(e.Story, story.Line{API: "OffsetCommit", AnsweredMs: 1, Parts: parts})
		if _, passed := e.Overtaken(); passed != c.want {
			t.Errorf("after the commit %+v, passed is %t", c, passed)
		}
	}
}
