package access

import (
	"context"
	"log/slog"
	"sync"
	"time"

	"github.com/oncelog/oncelog/internal/sleep"
)

const (
	// denialsLogged is the number of denials that are logged for one user in each denialPeriod. Further ones are only counted.
	denialsLogged = 10
	denialPeriod  = time.Minute
	// usersLogged limits the number of users that are tracked separately. Further users share one counter.
	usersLogged = 1000
)

// A denialLog logs the permissions that users lack, with a rate limit so that a client that keeps retrying cannot flood the log.
type denialLog struct {
	logger *slog.Logger
	start  func(task func(context.Context)) // see Config.Go

	mu    sync.Mutex     // guards the fields below
	users map[string]int // denials in the current period, by principal
}

// note logs a denied permission of principal, or only counts it once the principal has reached its limit for the period.
func (l *denialLog) note(principal string, attributes ...any) {
	l.mu.Lock()
	if _, known := l.users[principal]; !known && len(l.users) >= usersLogged {
		principal = "others"
	}
	l.users[principal]++
	n := l.users[principal]
	l.mu.Unlock()
	if n <= denialsLogged {
		l.logger.Warn("permission missing", attributes...)
	}
	if n == 1 {
		l.start(func(ctx context.Context) { l.end(ctx, principal) })
	}
}

// end sleeps for denialPeriod, resets the principal's count of denied permissions, and logs how many denials were
// suppressed, if any.
func (l *denialLog) end(ctx context.Context, principal string) {
	sleep.For(ctx, denialPeriod)
	l.mu.Lock()
	n := l.users[principal]
	delete(l.users, principal)
	l.mu.Unlock()
	if n > denialsLogged {
		l.logger.Warn("more permissions missing", "principal", principal, "not_logged", n-denialsLogged, "seconds", int(denialPeriod.Seconds()))
	}
}
