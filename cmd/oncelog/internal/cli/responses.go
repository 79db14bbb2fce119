package cli

import (
	"context"
	"errors"
	"fmt"
	"net"
	"slices"
	"strconv"
	"sync"
	"time"

	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/oncelog/oncelog/internal/sleep"
)

// A responseWatcher is a hook that records whether brokers have responded to a command, and which have not.
type responseWatcher struct {
	mu      sync.Mutex // guards the fields below
	last    time.Time  // of the newest response
	pending map[attempt]outcome
	fetches map[attempt]failedFetches
}

// A failedFetches is a series of fetches from one broker that got no response.
type failedFetches struct {
	began, ended time.Time // the request of the first, and the failure of the last
	count        int
}

// maxFetchPause is longer than a client waits before it repeats a fetch. After a longer pause, it has fetched elsewhere.
const maxFetchPause = 10 * time.Second

// An attempt is a request with an API key to a broker, or an attempt to connect to it.
type attempt struct {
	address string
	key     kmsg.Key
}

// connecting is the key of an attempt to connect.
const connecting kmsg.Key = -1

// An outcome is the state of an attempt that has not succeeded.
type outcome struct {
	since  time.Time // the first of its repetitions
	failed bool      // otherwise it is still in progress, or the command has canceled it
}

// changeKeys lists the requests with which commands change something.
var changeKeys = []kmsg.Key{
	kmsg.CreateTopics, kmsg.DeleteTopics, kmsg.CreatePartitions, kmsg.IncrementalAlterConfigs, kmsg.DeleteRecords,
	kmsg.OffsetCommit, kmsg.AlterShareGroupOffsets, kmsg.DeleteGroups, kmsg.CreateACLs, kmsg.DeleteACLs,
	kmsg.AlterUserSCRAMCredentials, kmsg.InitProducerID, kmsg.EndTxn, kmsg.WriteTxnMarkers,
	kmsg.AlterPartitionAssignments, kmsg.UnregisterBroker,
}

func attemptAt(b kgo.BrokerMetadata, key kmsg.Key) attempt {
	return attempt{net.JoinHostPort(b.Host, strconv.Itoa(int(b.Port))), key}
}

func (w *responseWatcher) OnBrokerConnect(b kgo.BrokerMetadata, _ time.Duration, _ net.Conn, err error) {
	if b.NodeID < 0 {
		return // a client can do without some of its bootstrap brokers
	}
	w.mu.Lock()
	defer w.mu.Unlock()
	if err == nil {
		delete(w.pending, attemptAt(b, connecting))
	} else {
		w.awaitLocked(attemptAt(b, connecting), err)
	}
}

func (w *responseWatcher) OnBrokerWrite(b kgo.BrokerMetadata, key int16, written int, _, _ time.Duration, err error) {
	w.mu.Lock()
	defer w.mu.Unlock()
	if written > 0 {
		w.awaitLocked(attemptAt(b, kmsg.Key(key)), err)
	}
}

func (w *responseWatcher) OnBrokerRead(b kgo.BrokerMetadata, key int16, _ int, waited, took time.Duration, err error) {
	w.mu.Lock()
	defer w.mu.Unlock()
	if key == kmsg.Fetch.Int16() || key == kmsg.ShareFetch.Int16() {
		w.countFetchLocked(attemptAt(b, kmsg.Key(key)), waited+took, err)
	}
	if err == nil {
		w.last = time.Now()
		delete(w.pending, attemptAt(b, kmsg.Key(key)))
	} else {
		w.awaitLocked(attemptAt(b, kmsg.Key(key)), err)
	}
}

// countFetchLocked records the result of a fetch, which has taken the given time.
func (w *responseWatcher) countFetchLocked(at attempt, took time.Duration, err error) {
	switch {
	case err == nil:
		delete(w.fetches, at)
	case !isCanceled(err):
		if w.fetches == nil {
			w.fetches = map[attempt]failedFetches{}
		}
		series, sent := w.fetches[at], time.Now().Add(-took)
		if sent.Sub(series.ended) > maxFetchPause {
			series = failedFetches{began: sent}
		}
		w.fetches[at] = failedFetches{series.began, time.Now(), series.count + 1}
	}
}

// unansweredFetches returns an error if the fetches from a broker have failed again and again for at least patience.
// One failure is not enough, because this process may have been suspended meanwhile.
func (w *responseWatcher) unansweredFetches(patience time.Duration) error {
	w.mu.Lock()
	defer w.mu.Unlock()
	for at, series := range w.fetches {
		if series.count > 1 && series.ended.Sub(series.began) >= patience {
			each := series.ended.Sub(series.began) / time.Duration(series.count)
			return Failed(ExitUnreachable, "the fetches get no response in time: %s in %d attempts of about %v. "+
				"If it is only slow, use a longer --timeout; otherwise see: oncelog cluster status", at, series.count, each.Round(time.Second/10))
		}
	}
	return nil
}

// isCanceled reports whether the command itself has ended an attempt.
func isCanceled(err error) bool {
	return errors.Is(err, context.Canceled) || errors.Is(err, kgo.ErrClientClosed) || errors.Is(err, net.ErrClosed)
}

// awaitLocked records that an attempt has not succeeded yet. err is its error, or nil.
func (w *responseWatcher) awaitLocked(at attempt, err error) {
	if w.pending == nil {
		w.pending = map[attempt]outcome{}
	}
	o, isRepeated := w.pending[at]
	if !isRepeated {
		o.since = time.Now()
	}
	isOutOfTime := errors.Is(err, context.DeadlineExceeded) && at.key != connecting
	o.failed = o.failed || err != nil && !isCanceled(err) && !isOutOfTime
	w.pending[at] = o
}

// lastResponse returns the time of the newest response, or zero if there was none.
func (w *responseWatcher) lastResponse() time.Time {
	w.mu.Lock()
	defer w.mu.Unlock()
	return w.last
}

// missing describes an attempt that has failed, or has waited for at least patience. It returns "" if there is none.
// changed reports whether a request that changes something is without a response; such a request is described first.
func (w *responseWatcher) missing(patience time.Duration) (text string, changed bool) {
	w.mu.Lock()
	defer w.mu.Unlock()
	var late []attempt
	for at, o := range w.pending {
		changed = changed || slices.Contains(changeKeys, at.key)
		if o.failed || time.Since(o.since) >= patience {
			late = append(late, at)
		}
	}
	slices.SortFunc(late, func(a, b attempt) int { return w.pending[a].since.Compare(w.pending[b].since) })
	for _, at := range late {
		if slices.Contains(changeKeys, at.key) {
			return at.String(), true
		}
	}
	for _, at := range late {
		if at.key == connecting {
			return at.String(), changed
		}
	}
	if len(late) == 0 {
		return "", changed
	}
	return late[0].String(), changed
}

// String describes the failure of the attempt.
func (at attempt) String() string {
	if at.key == connecting {
		return fmt.Sprintf("the broker at %s cannot be reached any more", at.address)
	}
	return fmt.Sprintf("the broker at %s did not respond to %s", at.address, at.key.Name())
}

// responseTime returns how long a client waits for one response before it tries again.
func (c *ClientFlags) responseTime() time.Duration { return max(c.Timeout/4, 100*time.Millisecond) }

// BrokerResponded records that a broker has responded to a command that connects without Dial.
func (a *App) BrokerResponded() { a.responded.Store(true) }

// responseHint returns the advice for a command that has failed with err, a timeout or a network error, from what its
// brokers have done. It returns "" if none has responded.
func (a *App) responseHint(err error) string {
	const status = "; see: oncelog cluster status"
	isWatched := !a.responses.lastResponse().IsZero()
	if !isWatched && !a.responded.Load() {
		return ""
	}
	hint, changed := a.responses.missing(a.Client.responseTime())
	advice := status
	switch {
	case hint != "":
	case isWatched && errors.Is(err, context.DeadlineExceeded):
		hint, advice = errOutOfTime.Error(), ""
	default:
		hint = "a broker has responded before this error"
	}
	if changed {
		return hint + "; the change may have been made"
	}
	return hint + advice
}

// errOutOfTime reports that a command's deadline has passed, although no single response was late.
var errOutOfTime = errors.New("the command has used up its time, and needs a longer --timeout")

// isOutOfTime reports whether the deadline of ctx has passed, although the brokers were responding.
func (a *App) isOutOfTime(ctx context.Context) bool {
	missing, _ := a.responses.missing(a.Client.responseTime())
	return errors.Is(ctx.Err(), context.DeadlineExceeded) && !a.responses.lastResponse().IsZero() && missing == ""
}

// WhileResponding calls do with a context that ends once no broker has responded to the client, which is from Dial, for
// --timeout, or one has not responded to its fetches. It then returns an error with the exit code ExitUnreachable. It is for
// commands that otherwise have no deadline.
func (a *App) WhileResponding(ctx context.Context, client *kgo.Client, do func(context.Context) error) error {
	ctx, cancel := context.WithCancel(ctx)
	defer cancel()
	silence := make(chan error, 1)
	go func() {
		silence <- a.awaitSilence(ctx, client)
		cancel()
	}()
	err := do(ctx)
	cancel()
	if silent := <-silence; silent != nil {
		return silent
	}
	return err
}

// awaitSilence returns an error once no broker has responded for --timeout, or one not to fetches, and nil when ctx is done.
// A client can be without requests for long, so it sends its own whenever there has been no response for a while.
func (a *App) awaitSilence(ctx context.Context, client *kgo.Client) error {
	for last := a.responses.lastResponse(); ; last = a.responses.lastResponse() {
		if !sleep.For(ctx, time.Until(last.Add(a.Client.responseTime()))) {
			return nil
		}
		if err := a.responses.unansweredFetches(a.Client.Timeout); err != nil {
			return err
		}
		isSilent := func() bool { return a.responses.lastResponse().Equal(last) }
		probing, cancel := context.WithTimeout(ctx, a.Client.Timeout)
		var failure error
		for isSilent() && probing.Err() == nil {
			if err := client.Ping(probing); failure == nil || probing.Err() == nil {
				failure = err
			}
			sleep.For(probing, retryPause)
		}
		cancel()
		if ctx.Err() != nil {
			return nil
		}
		if isSilent() {
			return &exitError{ExitUnreachable, fmt.Errorf("%w for %v: %w", errNoBroker, a.Client.Timeout, failure)}
		}
	}
}
