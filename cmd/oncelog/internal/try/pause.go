package try

import (
	"context"
	"fmt"
	"time"

	"github.com/oncelog/oncelog/cmd/oncelog/internal/try/story"
)

// pauseBriefly suspends p, and replaces it without delay.
func (t *trial) pauseBriefly(ctx context.Context, p *program, in *injection) error {
	t.suspend(p, "SIGSTOP")
	return t.replace(ctx, p, in)
}

// pauseForSession suspends p, and replaces it when its session timeout has passed, as Kafka would. Advancing the brokers'
// clock is not enough, because locks and marks expire by the clock of their database.
func (t *trial) pauseForSession(ctx context.Context, p *program, in *injection) error {
	pause := t.learned.LongPause()
	t.suspend(p, fmt.Sprintf("SIGSTOP for %v", pause))
	if _, err := waitFor(ctx, pause, nil); err != nil {
		return err
	}
	return t.replace(ctx, p, in)
}

func (t *trial) suspend(p *program, detail string) {
	p.process.Pause()
	p.paused = true
	t.cluster.traffic.note(p.number, story.Paused, detail)
}

// mayAwaitLock reports whether a restarted program without progress may only be waiting for a lock of a dead instance, which
// would have expired before Kafka had replaced that instance. The end of the run's timeout is left for the remaining work.
func (t *trial) mayAwaitLock() bool {
	if len(t.settings.Uses) == 0 || t.phase != rechecking {
		return false
	}
	hasTime := time.Since(t.began) < runLimit(t.settings, t.learned)*5/6
	return hasTime && time.Since(t.recovery.since) < t.learned.LongPause()
}
