package log

import (
	"log/slog"

	"github.com/oncelog/oncelog/internal/iomutex"
)

// Empty returns a log without a directory, for a partition that was never written. It can be read like any other log,
// and rejects every change with ErrClosed. Its newest leader epoch is leaderEpoch.
func Empty(cfg Config, leaderEpoch int32) *Log {
	known := epochs(nil).assign(leaderEpoch, 0)
	l := &Log{
		logger: slog.New(slog.DiscardHandler), cfg: cfg.withDefaults(), writer: iomutex.New(), syncer: iomutex.New(), cleaner: iomutex.New(),
		state: state{producers: newProducers(), epochs: known},
	}
	refused := error(ErrClosed)
	l.failed.Store(&refused)
	l.view.Store(&view{boundary: &Boundary{}, epochs: known, active: segment{active: true, firstIndex: 1, sparseIndex: newSparse()}})
	return l
}
