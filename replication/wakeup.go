package replication

// A wakeup wakes all goroutines that wait for an event. Its channel is created when the first one starts to wait. The
// mutex of its owner guards it.
type wakeup struct{ waiting chan struct{} }

// next returns a channel that is closed at the next event.
func (w *wakeup) next() <-chan struct{} {
	if w.waiting == nil {
		w.waiting = make(chan struct{})
	}
	return w.waiting
}

// signal wakes all current waiters by closing the channel that next returned.
func (w *wakeup) signal() {
	if w.waiting != nil {
		close(w.waiting)
		w.waiting = nil
	}
}
