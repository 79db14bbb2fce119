package try

import (
	"context"
	"errors"
	"net/http"
	"time"
)

const (
	// downtime is how long a service is down or unavailable. It outlasts a few quick retries.
	downtime = 5 * time.Second
	// outageInterval is how often a run checks whether a long outage has done its part.
	outageInterval = 100 * time.Millisecond
)

// beginOutage makes the target of the injection fail for p until the returned function is called. It resets all
// connections to a service. At a broker, the injection's rule is the outage.
func beginOutage(p *program, in *injection) (end func() error) {
	if in.Step.Service == "" {
		return in.release
	}
	listener := p.service(in.Step.Service).listener
	listener.SetDown(true)
	return func() error {
		listener.SetDown(false)
		return nil
	}
}

// takeDown keeps a service down until downtime has passed or p exits.
func (t *trial) takeDown(ctx context.Context, p *program, in *injection) error {
	end := beginOutage(p, in)
	return errors.Join(t.outlast(ctx, p, in), end())
}

func (t *trial) makeUnavailable(ctx context.Context, p *program, in *injection) error {
	return t.rejectCalls(ctx, p, in, http.StatusServiceUnavailable)
}

func (t *trial) throttle(ctx context.Context, p *program, in *injection) error {
	return t.rejectCalls(ctx, p, in, http.StatusTooManyRequests)
}

// rejectCalls makes the mock HTTP service that the injection targets respond with status, starting with the held call,
// until downtime has passed or p exits.
func (t *trial) rejectCalls(ctx context.Context, p *program, in *injection, status int32) error {
	s := p.service(in.Step.Service)
	s.errorStatus.Store(status)
	defer s.errorStatus.Store(0)
	if err := in.release(); err != nil {
		return err
	}
	return t.outlast(ctx, p, in)
}

// outlast waits until a service's downtime is over or the instance p exits, and then tells the run to expect a retry. A
// program that exits is restarted only afterwards, so it need not wait.
func (t *trial) outlast(ctx context.Context, p *program, in *injection) error {
	_, err := waitFor(ctx, downtime, p.process.Done())
	t.cluster.traffic.expectRetry(p.number, in.Step)
	return err
}

// outlastRetries keeps a service down, or the broker rejecting, until p has exited or has committed all its input, or
// the time of Settings.Outage has passed. In that case it sets t.failure.outlasted.
func (t *trial) outlastRetries(ctx context.Context, p *program, in *injection) error {
	end, traffic := beginOutage(p, in), t.cluster.traffic
	for began := time.Now(); t.failure.outlasted == 0; {
		exited, err := waitFor(ctx, outageInterval, p.process.Done())
		if err != nil {
			return err
		}
		done := time.Since(began) > downtime && t.learned.CommitsLast && traffic.committed(t.cluster.ends) && !traffic.lagsOnOwnRecords()
		if exited || done {
			break
		}
		if lasted := time.Since(began); lasted > t.settings.Outage() || traffic.isHalfFull() { // the story must have what follows
			t.failure.outlasted = min(lasted, t.settings.Outage())
		}
	}
	traffic.expectRetry(p.number, in.Step)
	return end()
}

// killInOutage kills p during an outage, when it has had time to commit the record that it could not process.
func (t *trial) killInOutage(ctx context.Context, p *program, in *injection) error {
	end := beginOutage(p, in)
	if _, err := t.awaitOvertaking(ctx, p); err != nil {
		return err
	}
	if p.process.IsOver() { // the run restarts it
		return end()
	}
	t.failure.killedInOutage = true
	return t.kill(ctx, p, false) // the next instance has other connections and rules
}

// interruptInOutage sends SIGTERM to p during an outage, while it is likely to retry.
func (t *trial) interruptInOutage(ctx context.Context, p *program, in *injection) error {
	beginOutage(p, in) // it ends with p, because the next instance has other connections and rules
	return t.interruptAfter(ctx, p, 2*outageInterval)
}

// awaitOvertaking waits until p has committed an offset beyond the record whose request failed, and has ceased to
// commit; or until it has had time for that, or has exited. It reports whether any commit came after that request.
// The first such commit is not enough, because concurrent workers commit in any order.
func (t *trial) awaitOvertaking(ctx context.Context, p *program) (committed bool, err error) {
	limit := autoCommit + t.usualPause()
	for began := time.Now(); ; {
		last, passed := t.evidence().Overtaken()
		ceased := last == 0 || t.cluster.traffic.now()-last > float64(t.settings.Quiet.Milliseconds())/2
		if waited := time.Since(began); ceased && (passed || waited > limit) || waited > 2*limit {
			return last > 0, nil
		}
		if exited, err := waitFor(ctx, outageInterval, p.process.Done()); exited || err != nil {
			return last > 0, err
		}
	}
}
