package scripts

import (
	"context"
	"errors"
	"slices"
	"time"

	"github.com/oncelog/oncelog/internal/sleep"
)

// callerInterval is the time between two checks of the caller's session.
const callerInterval = 250 * time.Millisecond

var errCallerEnded = errors.New("stopped, because the calling shell has ended")

// changesTopics reports whether args ask for a change, which must also complete in the background.
func changesTopics(args []string) bool {
	return slices.ContainsFunc(args, func(arg string) bool { return arg == "--create" || arg == "--alter" || arg == "--delete" })
}

// watchCaller calls cancel with errCallerEnded when the leader of this process's session ends. It returns then, or when
// ctx is done. If the leader has ended before the first check, the call was started in the background, and continues.
//
// When a health check times out, Docker kills only its shell, which leads the session. The calls of all such checks
// would otherwise wait for their own timeouts, and use up the memory of the broker's container.
func watchCaller(ctx context.Context, cancel context.CancelCauseFunc) {
	if !sleep.For(ctx, callerInterval) || !hasSessionLeader() {
		return
	}
	for sleep.For(ctx, callerInterval) {
		if !hasSessionLeader() {
			cancel(errCallerEnded)
		}
	}
}
