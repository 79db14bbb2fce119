// Package await waits until something is true of a cluster, and says what is missing if the time is
// over first. It asks as a client does, so it works with any broker.
//
//	group.go        a group has read topics; unread.go finds out which records count, share.go what a share group has done
//	members.go      a group has a number of members, which fetch their partitions; describe.go asks for groups of all types
//	records.go      a topic has a number of committed records; oldest.go chooses among them
//	transaction.go  a transaction has ended
//	failover.go     follows coordinators and leaders that fail
//	reasons.go      says why a group or a reader does not get on
//	handler.go      serves all of this by HTTP
package await

import (
	"context"
	"errors"
	"fmt"
	"io"
	"net"
	"strconv"
	"strings"
	"sync"
	"time"
	"unicode"

	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kgo"

	"github.com/oncelog/oncelog/protocol/event"
	"github.com/oncelog/oncelog/protocol/sleep"
)

// A Cluster is what is waited for. Its methods return when ctx ends, or after DefaultTimeout where
// ctx has no deadline.
type Cluster struct {
	Client *kgo.Client
	// Events are what the brokers have reported, oldest first, to say why something is missing.
	// nil: they are not known.
	Events func(context.Context) []event.Event
	// Note receives what a wait that succeeds could not confirm, such as a member that does not fetch. nil discards it.
	Note func(text string)

	// Records calls reserve with the size of its records, and stops at an error. nil: there is no limit.
	reserve func(bytes int64) error
}

// ClientID is the client id that Cluster.Client should have. A wait fetches, too, and with the client id of a member it could be
// taken for that member.
const ClientID = "oncelog-wait"

// DefaultTimeout is how long is waited where nothing else is said.
const DefaultTimeout = 30 * time.Second

// staleTime is the age from which a message says how old its facts are.
const staleTime = 3 * time.Second

// A MissingError says what was not there when the time was over, and why.
type MissingError struct{ text string }

func (e *MissingError) Error() string { return oneLine(e.text) }

// A oneLineError shows an error in one line.
type oneLineError struct{ error }

func (e oneLineError) Error() string { return oneLine(e.error.Error()) }
func (e oneLineError) Unwrap() error { return e.error }

// oneLine escapes line breaks and other control characters, which the names of groups, clients and transactions may contain.
func oneLine(text string) string {
	var line strings.Builder
	for _, c := range text {
		if unicode.IsGraphic(c) {
			line.WriteRune(c)
		} else {
			line.WriteString(strings.Trim(strconv.QuoteRune(c), "'"))
		}
	}
	return line.String()
}

// until asks again and again until something is done. Shortly before the time is over, it asks
// what is missing.
func (c *Cluster) until(ctx context.Context, ask func(context.Context) (done bool, err error), missing func(context.Context) string) error {
	if _, bounded := ctx.Deadline(); !bounded {
		var cancel context.CancelFunc
		ctx, cancel = context.WithTimeout(ctx, DefaultTimeout)
		defer cancel()
	}
	began := time.Now()
	deadline, _ := ctx.Deadline()
	const longest = 500 * time.Millisecond // for the reasons
	asking, cancel := context.WithDeadline(ctx, deadline.Add(-min(deadline.Sub(began)/10, longest)))
	progress := make(chan struct{}, 1)
	var follower sync.WaitGroup
	follower.Go(func() { c.followBrokers(asking, progress) })
	defer follower.Wait()
	defer cancel()
	var unanswered error
	var answered time.Time
	for {
		done, err := ask(asking)
		if done && err == nil {
			return nil
		}
		if asking.Err() != nil {
			if answered.IsZero() {
				unanswered = err
			}
			break
		}
		if missing := new(MissingError); errors.As(err, &missing) {
			return missing
		}
		if err != nil && !passes(err) {
			return oneLineError{err}
		}
		if unanswered = err; err == nil {
			answered = time.Now()
			select {
			case progress <- struct{}{}:
			default:
			}
		}
		if !sleep.For(asking, pause(time.Since(began))) {
			break
		}
	}
	if errors.Is(ctx.Err(), context.Canceled) {
		return ctx.Err()
	}
	if unanswered != nil {
		return fmt.Errorf("the cluster did not answer in time: %w", oneLineError{unanswered})
	}
	if silent := time.Since(answered); !answered.IsZero() && silent > staleTime {
		return &MissingError{fmt.Sprintf("%s; that was %s ago, and a request has been waiting since", missing(ctx), spanText(silent))}
	}
	return &MissingError{missing(ctx)}
}

// pause is the time to the next question: half a percent of the time that was waited already.
func pause(waited time.Duration) time.Duration {
	return min(max(waited/200, 2*time.Millisecond), 50*time.Millisecond)
}

// passes says that the same question may be answered later: a broker is down, or is not ready.
func passes(err error) bool {
	var refused *kadm.AuthError
	var code *kerr.Error
	var network *net.OpError
	var ended *kgo.ErrFirstReadEOF
	switch {
	case errors.As(err, &refused):
		return false
	case errors.As(err, &code):
		return code.Retriable
	}
	return errors.Is(err, context.DeadlineExceeded) || errors.Is(err, io.EOF) || errors.As(err, &network) || errors.As(err, &ended) ||
		isBrokerGone(err)
}
