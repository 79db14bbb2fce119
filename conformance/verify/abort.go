package verify

import "errors"

// Abort kills the clients, and records that the final logs were not read. It replaces Finish if a broker is down
// or a topic is lost, because Finish would wait minutes for it.
func (l *Load) Abort() error {
	groups := []*workGroup{&l.writers, &l.pipes, &l.members, &l.followers}
	for _, g := range groups {
		g.cancel()
	}
	for sess := range l.live.Range {
		sess.(*clientSession).kill()
	}
	var errs []error
	for _, g := range groups {
		errs = append(errs, g.stop())
	}
	l.copies.Wait()
	l.recorder.Add(Event{Kind: Unread})
	return errors.Join(errs...)
}
