package cluster

import (
	"context"
	"fmt"
	"testing"

	"github.com/twmb/franz-go/pkg/kerr"

	"github.com/oncelog/oncelog/replication/shard"
)

func TestAForwardedChangeThatWaitsTooLongTimesOut(t *testing.T) {
	if got := refusedBy(fmt.Errorf("%w: %w", shard.ErrBusy, context.DeadlineExceeded)).Code; got != kerr.RequestTimedOut.Code {
		t.Errorf("got the code %d, want REQUEST_TIMED_OUT", got)
	}
}
