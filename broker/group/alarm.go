package group

import "time"

// An alarm wakes a group at its next deadline. The view lock guards it.
type alarm struct {
	nextDeadline time.Time // no deadline of the group is earlier; zero when there is none
	timerAt      time.Time // when timer fires; zero when it is not set
	timer        *time.Timer
}

// wakeBy makes deadline the alarm's next deadline, unless it has an earlier one. It does not set the timer.
func (a *alarm) wakeBy(deadline time.Time) {
	if a.nextDeadline.IsZero() || deadline.Before(a.nextDeadline) {
		a.nextDeadline = deadline
	}
}

// isLate reports whether there is a next deadline and the timer is unset or would fire after it.
func (a *alarm) isLate() bool {
	return !a.nextDeadline.IsZero() && (a.timerAt.IsZero() || a.nextDeadline.Before(a.timerAt))
}

// set schedules fire for the next deadline, unless the timer already fires by then.
func (a *alarm) set(now time.Time, fire func()) {
	if !a.isLate() {
		return
	}
	a.stop()
	a.timerAt = a.nextDeadline
	a.timer = time.AfterFunc(a.nextDeadline.Sub(now), fire)
}

func (a *alarm) stop() {
	if a.timer != nil {
		a.timer.Stop()
	}
}
