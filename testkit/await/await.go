// Package await waits until a condition holds in a cluster, and explains what is missing if the timeout expires first.
// It uses ordinary client requests, so all waits but Idle work with any broker.
//
// This package is part of oncelog's implementation; docs/guides/go.md lists the packages to use.
//
//	idle.go         the service has done all its work, as package idle decides
//	idle_facts.go   collects the facts for that; idle_groups.go those of the groups, and journal.go the steps of the test
//	settle.go       the part of that wait that precedes a read while a rule is active
//	group.go        a group has read topics, as package progress measures it; skipped.go ends that wait early
//	input.go        input that arrives during or after such a wait
//	empty.go        such a wait for topics without records
//	repartition.go  follows the group through its repartition topics
//	members.go      a group has a number of members, which fetch their partitions
//	records.go      a topic has a number of committed records
//	unstable.go     the transactions at which such a read stops
//	late.go         records that arrive after a read; reads.go remembers reads and waits
//	transaction.go  a transaction has ended
//	hit.go          a fault rule has hit
//	commits.go      the client has had the response to its last commit, despite a fault
//	failover.go     follows coordinators and leaders that fail
//	status.go       the facts for the message of a timeout
//	account.go      the facts that follow the message of a timeout, from package account
//	watched.go      a wait for a service that run has started; sessions.go has the members of all groups for that
//	handler.go      serves all of this by HTTP
//
// docs/reference/waits.md states the guarantees. These grace periods decide when a wait ends without one:
//
//	inputTime, lateInputTime     for input that a producer has not sent yet
//	fetchTimeout, pollTimeout    for members that do not fetch
//	traffic.RetryTime            for a client whose commit has failed
//	traffic.WriteRetryTime       for a client whose write has failed
//	openTime                     for a transaction at which a read stops
package await

import (
	"context"
	"errors"
	"fmt"
	"strconv"
	"strings"
	"sync"
	"time"
	"unicode"

	"github.com/twmb/franz-go/pkg/kgo"

	"github.com/oncelog/oncelog/broker/fault"
	"github.com/oncelog/oncelog/internal/sleep"
	"github.com/oncelog/oncelog/internal/traffic"
	"github.com/oncelog/oncelog/protocol/event"
	"github.com/oncelog/oncelog/testkit/internal/diagnosis"
	"github.com/oncelog/oncelog/testkit/internal/progress"
)

// A Cluster waits for conditions in the cluster that Client connects to. Its methods return when ctx ends, or after
// DefaultTimeout if ctx has no deadline.
type Cluster struct {
	Client *kgo.Client
	// Events returns the brokers' events, oldest first, which help to explain a timeout. It may be nil.
	Events func(context.Context) []event.Event
	// Note receives a message for anything that a successful wait could not confirm, such as a member that does not fetch.
	// It may be nil.
	Note func(text string)
	// Faults holds the rules of a fault proxy that Client bypasses. It is nil if there is no proxy, or if Client connects through it.
	Faults *fault.Set
	// Reads is where Records and Group remember what they have seen, for NoteUnread and the next Group. It may be nil.
	Reads *Reads
	// Tests is zero unless the brokers are those of a test. Idle needs it, and Records waits for faults only with it.
	Tests Tests

	// reserve, if not nil, is called by Records with the total size of its records. An error stops the wait.
	reserve func(bytes int64) error
}

// ClientID is the client ID that Cluster.Client should have. A wait fetches, too, and with the client ID of a member it
// could be mistaken for that member. A fault proxy reports the commits that its rules have hit only to this client ID.
const ClientID = traffic.WaitClientID

// DefaultTimeout is the timeout of a wait whose context has no deadline.
const DefaultTimeout = 30 * time.Second

// diagnosisTime limits the last tenth of a wait, which is reserved for finding the reasons of a timeout.
const diagnosisTime = 2 * time.Second

// staleTime is the age of the last response from which a timeout message mentions that age.
const staleTime = 3 * time.Second

// errEnough ends the reading of a log early.
var errEnough = errors.New("all that counts was read")

// A MissingError describes the condition that was still unmet at the timeout, and why.
type MissingError struct{ text string }

func (e *MissingError) Error() string { return oneLine(e.text) }

// A oneLineError wraps an error and escapes the line breaks in its message.
type oneLineError struct{ error }

func (e oneLineError) Error() string { return oneLine(e.error.Error()) }
func (e oneLineError) Unwrap() error { return e.error }

// A silenceError wraps the error of the last request of a wait that has timed out.
type silenceError struct {
	error
	hadLittleTime bool // so a missing response says nothing about the cluster
}

func (e silenceError) Unwrap() error { return e.error }

func (e silenceError) Error() string {
	const text = "the cluster did not respond in time"
	if plain := progress.Plain(e.error); !errors.Is(plain, progress.ErrNoResponse) {
		return oneLine(text + ": " + plain.Error())
	}
	if e.hadLittleTime {
		return progress.ErrTimeLimit.Error() + " before the cluster could be checked"
	}
	return text
}

// plain is like progress.Plain, but keeps the words of a silenceError.
func plain(err error) error {
	if errors.As(err, new(silenceError)) {
		return err
	}
	return progress.Plain(err)
}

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

// notef passes a message to c.Note, in one line. It prints errors as progress.Plain words them.
func (c *Cluster) notef(format string, args ...any) {
	for i, arg := range args {
		if err, isError := arg.(error); isError {
			args[i] = plain(err)
		}
	}
	if c.Note != nil {
		c.Note(oneLine(fmt.Sprintf(format, args...)))
	}
}

// A doubt is a reason why the result of a wait may mislead, such as that the next record may not reach the group.
type doubt struct {
	text    string
	timeout time.Duration // after this time, the wait succeeds with text as a note; never if negative
}

// withDefaultTimeout returns ctx, with DefaultTimeout if it has no deadline.
func withDefaultTimeout(ctx context.Context) (context.Context, context.CancelFunc) {
	if _, bounded := ctx.Deadline(); bounded {
		return ctx, func() {}
	}
	return context.WithTimeout(ctx, DefaultTimeout)
}

// timeLeft returns the time until the deadline of ctx, which must have one.
func timeLeft(ctx context.Context) time.Duration {
	deadline, _ := ctx.Deadline()
	return time.Until(deadline)
}

// until polls check until it reports done, and retries transient errors. If ctx is about to expire first, it returns a
// *MissingError with the text from missing, or the last error if the cluster did not respond.
func (c *Cluster) until(
	ctx context.Context, check func(context.Context) (done bool, err error), missing func(context.Context) string,
) error {
	ctx, release := withDefaultTimeout(ctx)
	defer release()
	began := time.Now()
	deadline, _ := ctx.Deadline()
	pollEnd := deadline.Add(-min(deadline.Sub(began)/10, diagnosisTime))
	pollCtx, cancel := context.WithDeadline(ctx, pollEnd)
	responded := make(chan struct{}, 1)
	var follower sync.WaitGroup
	follower.Go(func() { c.followBrokers(pollCtx, responded) })
	defer follower.Wait()
	defer cancel()
	var lastErr error
	var lastSuccess time.Time
	for {
		done, err := check(pollCtx)
		if done && err == nil {
			return nil
		}
		if pollCtx.Err() != nil {
			if lastSuccess.IsZero() {
				lastErr = err
			}
			break
		}
		if missing := new(MissingError); errors.As(err, &missing) {
			return missing
		}
		if err != nil && !progress.IsTransient(err) {
			return oneLineError{err}
		}
		if lastErr = err; err == nil {
			lastSuccess = time.Now()
			select {
			case responded <- struct{}{}:
			default:
			}
		}
		if !sleep.For(pollCtx, pause(time.Since(began))) {
			break
		}
	}
	if errors.Is(ctx.Err(), context.Canceled) {
		return ctx.Err()
	}
	if lastErr != nil {
		return silenceError{lastErr, pollEnd.Sub(began) < progress.Patience}
	}
	if silent := time.Since(lastSuccess); !lastSuccess.IsZero() && silent > staleTime {
		return &MissingError{fmt.Sprintf("%s; that was %s ago, and a request has been waiting since", missing(ctx), diagnosis.Seconds(silent))}
	}
	return &MissingError{missing(ctx)}
}

// pause returns the delay before the next poll: half a percent of the time waited so far, between 2 and 50 ms.
func pause(waited time.Duration) time.Duration {
	return min(max(waited/200, 2*time.Millisecond), 50*time.Millisecond)
}
