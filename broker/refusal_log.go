package broker

import (
	"sync"
	"time"

	"github.com/oncelog/oncelog/protocol/sleep"
)

const (
	// refusalsLogged is the number of denials that are logged for one user in each refusalPeriod. Further ones are only counted.
	refusalsLogged = 10
	refusalPeriod  = time.Minute
	// usersLogged limits the number of users that are tracked separately. Further users share one counter.
	usersLogged = 1000
)

// A refusalLog logs the permissions that users lack, with a rate limit so that a client that keeps retrying cannot flood the log.
type refusalLog struct {
	mu    sync.Mutex     // guards the fields below
	users map[string]int // denials in the current period, by principal
}

// note logs a denied permission of principal, or only counts it once the principal has reached its limit for the period.
func (l *refusalLog) note(s *server, principal string, attributes ...any) {
	l.mu.Lock()
	if _, known := l.users[principal]; !known && len(l.users) >= usersLogged {
		principal = "others"
	}
	l.users[principal]++
	n := l.users[principal]
	l.mu.Unlock()
	if n <= refusalsLogged {
		s.logger.Warn("permission missing", attributes...)
	}
	if n == 1 {
		s.wg.Go(func() { l.end(s, principal) })
	}
}

// end sleeps for refusalPeriod, resets the principal's count of denied permissions, and logs how many denials were
// suppressed, if any.
func (l *refusalLog) end(s *server, principal string) {
	sleep.For(s.ctx, refusalPeriod)
	l.mu.Lock()
	n := l.users[principal]
	delete(l.users, principal)
	l.mu.Unlock()
	if n > refusalsLogged {
		s.logger.Warn("more permissions missing", "principal", principal, "not_logged", n-refusalsLogged, "seconds", int(refusalPeriod.Seconds()))
	}
}
