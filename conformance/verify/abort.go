package verify

import (
	"context"
	"errors"
	"time"
)

// Abort kills the clients, and records that the final logs were not read. It replaces Finish if a broker is down
// or a topic is lost, because Finish would wait minutes for it.
func (l *Load) Abort() error {
	l.killClients()
	var errs []error
	for _, g := range l.workGroups() {
		errs = append(errs, g.stop())
	}
	l.copies.Wait()
	l.recorder.Add(Event{Kind: Unread})
	return errors.Join(errs...)
}

func (l *Load) workGroups() []*workGroup {
	return []*workGroup{&l.writers, &l.pipes, &l.members, &l.followers}
}

// killClients kills the clients, and lets no new ones start.
func (l *Load) killClients() {
	for _, g := range l.workGroups() {
		g.cancel()
	}
	for sess := range l.live.Range {
		sess.(*clientSession).kill()
	}
}

// interruptTime is how long the clients may take to leave after an interrupt. A group can be deleted
// sooner if its members have left than if they were killed.
const interruptTime = 2 * time.Second

// killAfterInterrupt kills the clients interruptTime after ctx is done, because they would wait
// minutes for a broker that does not respond. The caller must call stop when they have left.
func (l *Load) killAfterInterrupt(ctx context.Context) (stop func()) {
	left := make(chan struct{})
	unwatch := context.AfterFunc(ctx, func() {
		select {
		case <-left:
		case <-time.After(interruptTime):
			l.killClients()
		}
	})
	return func() {
		unwatch()
		close(left)
	}
}
