package replication

import (
	"errors"
	"log/slog"
	"strings"
	"testing"

	"github.com/hashicorp/go-hclog"
	"github.com/hashicorp/raft"
)

func TestAFollowerThatNeedsASnapshotCausesNoWarning(t *testing.T) {
	for err, warns := range map[error]bool{raft.ErrLogNotFound: false, errors.New("the disk has failed"): true} {
		var text strings.Builder
		newRaftLogger(slog.New(slog.NewTextHandler(&text, nil))).Error("failed to get log", "index", hclog.Fmt("%d", 7), "error", err)
		if strings.Contains(text.String(), "WARN") != warns {
			t.Errorf("%v: the log has %q", err, text.String())
		}
	}
}
