// Package budget limits the memory of responses, from the time a handler builds them until the client has read them.
//
// A broker has one Pool, and each connection an Account. The dispatcher counts every response before it is encoded.
// A fetch chooses its size with ReserveWithin. A handler that returns much more for an element of its request than the element's size must use Map,
// which counts while it builds.
package budget

import (
	"context"
	"fmt"
	"io"
	"math"
	"slices"
	"sync"
	"time"

	"github.com/twmb/franz-go/pkg/kerr"
)

const (
	// Setting is the name of the limit, for error messages.
	Setting = "oncelog.response.max.bytes"
	// Free is the size up to which a response is not counted, and the step by which an account grows.
	Free = 64 << 10
	// maxWait is how long a response waits for other large responses.
	maxWait = 10 * time.Second
	// readTime is how long a client may read nothing of its response while another response needs the memory.
	readTime = 2 * time.Second
)

// A Pool is the memory of all responses: the limit of one response, and a quarter more.
//
// All responses may grow while together they use less than that quarter. Beyond it, only one response grows at a time,
// and the others wait. The growing response waits for none of them, so there is no deadlock. If it needs space, it
// waits for clients that are reading, and closes the connections of clients that have read nothing for readTime.
type Pool struct {
	limit int64
	large chan struct{} // semaphore: its holder may grow beyond the shared quarter
	freed chan struct{} // wakes that holder when an account was released

	mu     sync.Mutex // guards the fields below, Account.held and Account.encoded
	used   int64
	unread []*Account // by Account.encoded, oldest first
}

// NewPool returns a memory budget for all responses, in which one response may take limit bytes, and all together a quarter more.
func NewPool(limit int64) *Pool {
	return &Pool{limit: limit, large: make(chan struct{}, 1), freed: make(chan struct{}, 1)}
}

// An Account counts the current response of one connection. Only the goroutine of the connection may use it.
// A nil Account has no limit.
type Account struct {
	pool *Pool
	ctx  context.Context
	drop func()

	size     int64     // total size of the results that Map has built
	reserved int64     // the size up to which the response may grow without asking the pool
	isLarge  bool      // it holds Pool.large
	err      error     // why Map stopped
	held     int64     // its part of Pool.used; 0 after the pool dropped the response
	encoded  time.Time // when the response was complete, or its client last read a part
}

type accountKey struct{}

// Open returns an account that tracks the response memory of a connection, and a context from which From returns it.
// Work for the account ends when ctx does. The pool calls drop, from any goroutine, to close the connection.
func (p *Pool) Open(ctx context.Context, drop func()) (context.Context, *Account) {
	a := &Account{pool: p, ctx: ctx, drop: drop}
	return context.WithValue(ctx, accountKey{}, a), a
}

// From returns the response memory account of the connection that ctx belongs to, or nil.
func From(ctx context.Context) *Account {
	a, _ := ctx.Value(accountKey{}).(*Account)
	return a
}

// Reserve ensures that the response may take size bytes in total. It may block until other responses release memory.
//
// Errors: POLICY_VIOLATION above the limit, REQUEST_TIMED_OUT if other responses hold the memory for too long, and the
// error of the account's context.
func (a *Account) Reserve(size int64) error {
	if a == nil || size <= max(Free, a.reserved) {
		return nil
	}
	p := a.pool
	if size > p.limit {
		return fmt.Errorf("the response needs more than %s=%d; ask for less in one request: %w", Setting, p.limit, kerr.PolicyViolation)
	}
	size = min(size+Free, p.limit)
	if !a.isLarge && !p.growShared(a, size) {
		if err := a.awaitLarge(); err != nil {
			return err
		}
	}
	a.reserved = size
	if a.isLarge {
		return a.awaitSpace(size)
	}
	return nil
}

// ReserveWithin reserves memory for a response whose size can be chosen, and returns that size. It takes most, or halves
// it while it exceeds an eighth of the free memory, but never below least. So responses get smaller before they must wait.
// A size above the limit counts as the limit, because a stored batch must stay readable.
//
// Errors: REQUEST_TIMED_OUT if other responses hold the memory for too long, and the error of the account's context.
func (a *Account) ReserveWithin(least, most int64) (int64, error) {
	if a == nil || most <= Free {
		return most, nil
	}
	size, fits := a.pool.growWithin(a, least, most)
	if !fits && !a.isLarge {
		if err := a.awaitLarge(); err != nil {
			return 0, err
		}
		if size, fits = a.pool.growWithin(a, least, most); fits {
			a.leaveLarge()
		}
	}
	if size > Free {
		a.reserved = min(size, a.pool.limit)
	}
	if fits {
		return size, nil
	}
	if err := a.awaitSpace(a.reserved); err != nil {
		a.Release()
		return 0, err
	}
	return size, nil
}

// growWithin chooses the size for ReserveWithin. It charges that to a if it fits beside all other responses, and reports
// whether it does. The whole size is known, so the response need not hold Pool.large.
func (p *Pool) growWithin(a *Account, least, most int64) (size int64, fits bool) {
	const portions = 8
	p.mu.Lock()
	defer p.mu.Unlock()
	limit := min(p.limit, math.MaxInt64/2) // so that the sum cannot overflow
	free := limit + limit/4 - (p.used - a.held)
	for size = most; size > max(free/portions, Free) && size > least; {
		size = max(size/2, least)
	}
	if size <= Free {
		return size, true
	}
	if min(size, p.limit) > free {
		return size, false
	}
	p.setLocked(a, min(size, p.limit))
	return size, true
}

// Unread returns the memory that is charged to the responses that are encoded, and that clients have not read yet.
func (p *Pool) Unread() (size int64) {
	p.mu.Lock()
	defer p.mu.Unlock()
	for _, a := range p.unread {
		size += a.held
	}
	return size
}

// awaitSpace charges size bytes to a, and waits until responses that clients have not read yet leave enough memory for
// them. It closes the connections of clients that have stopped reading, and fails after maxWait. The caller must hold
// Pool.large.
func (a *Account) awaitSpace(size int64) error {
	for deadline := time.Now().Add(maxWait); time.Now().Before(deadline); {
		victims, wait := a.pool.growLarge(a, size)
		for _, victim := range victims {
			victim.drop()
		}
		if wait <= 0 {
			return nil
		}
		select {
		case <-a.pool.freed:
		case <-time.After(min(wait, time.Until(deadline))):
		case <-a.ctx.Done():
			return a.ctx.Err()
		}
	}
	a.reserved = min(a.reserved, Free) // the next call must wait again
	return a.pool.errBusy()
}

func (p *Pool) errBusy() error {
	return fmt.Errorf("other responses have used the memory of %s=%d for %v: %w", Setting, p.limit, maxWait, kerr.RequestTimedOut)
}

// growShared sets the memory charged to a to size bytes, if all responses then stay within a quarter of the pool's
// limit, and reports whether it did.
func (p *Pool) growShared(a *Account, size int64) bool {
	p.mu.Lock()
	defer p.mu.Unlock()
	if p.used-a.held+size > p.limit/4 {
		return false
	}
	p.setLocked(a, size)
	return true
}

func (a *Account) awaitLarge() error {
	timer := time.NewTimer(maxWait)
	defer timer.Stop()
	select {
	case a.pool.large <- struct{}{}:
		a.isLarge = true
		return nil
	case <-timer.C:
		return a.pool.errBusy()
	case <-a.ctx.Done():
		return a.ctx.Err()
	}
}

// growLarge charges size bytes to a, and returns the accounts whose unread responses must be dropped to free that
// memory. If that is not enough, it also returns how long to wait until the next unread response may be dropped.
func (p *Pool) growLarge(a *Account, size int64) (victims []*Account, wait time.Duration) {
	p.mu.Lock()
	defer p.mu.Unlock()
	p.setLocked(a, size)
	for p.used-p.limit > p.limit/4 && len(p.unread) > 0 {
		if wait = readTime - time.Since(p.unread[0].encoded); wait > 0 {
			break
		}
		victims = append(victims, p.unread[0])
		p.setLocked(p.unread[0], 0)
		p.unread = slices.Delete(p.unread, 0, 1)
	}
	return victims, wait
}

func (p *Pool) setLocked(a *Account, size int64) {
	p.used += size - a.held
	a.held = size
}

// Encoded records that the response is complete, and shrinks the account to its encoded size, which stays charged until Release.
func (a *Account) Encoded(size int) {
	if a.reserved == 0 {
		return
	}
	a.pool.mu.Lock()
	a.pool.setLocked(a, min(a.held, int64(size)))
	a.encoded = time.Now()
	a.pool.unread = append(a.pool.unread, a)
	a.pool.mu.Unlock()
	a.leaveLarge()
}

// Write writes the encoded response to w. If the response is charged to the pool, it writes in pieces and notes the
// client's progress, so that the pool does not close the connection as stalled.
func (a *Account) Write(w io.Writer, response []byte) error {
	const step = 256 << 10
	for a.reserved > 0 && len(response) > step {
		if _, err := w.Write(response[:step]); err != nil {
			return err
		}
		response = response[step:]
		a.noteProgress()
	}
	_, err := w.Write(response)
	return err
}

func (a *Account) noteProgress() {
	p := a.pool
	p.mu.Lock()
	defer p.mu.Unlock()
	if i := slices.Index(p.unread, a); i >= 0 {
		a.encoded = time.Now()
		p.unread = append(slices.Delete(p.unread, i, i+1), a)
	}
}

// Release returns all memory of the account to the pool. The account can then count another response.
func (a *Account) Release() {
	if a == nil {
		return
	}
	if a.reserved > 0 {
		a.pool.mu.Lock()
		a.pool.setLocked(a, 0)
		a.pool.unread = slices.DeleteFunc(a.pool.unread, func(other *Account) bool { return other == a })
		a.pool.mu.Unlock()
		a.leaveLarge()
		select {
		case a.pool.freed <- struct{}{}:
		default:
		}
	}
	a.size, a.reserved = 0, 0
	a.err = nil
}

func (a *Account) leaveLarge() {
	if a.isLarge {
		a.isLarge = false
		<-a.pool.large
	}
}

// Reserved returns the number of bytes reserved for the current response, or 0 if it is too small to be counted.
func (a *Account) Reserved() int64 { return a.reserved }

// Err returns the error for which Map rejected the elements of the current request, such as an exhausted memory budget, or nil.
func (a *Account) Err() error { return a.err }

// Map returns the result of build for each element of a request, and counts the results against the response memory
// budget of ctx. Calls may be nested.
//
// If the budget is used up, or the connection's context ends during a large response, Map discards all results. It then returns
// the result of refuse for each element, which must be small.
func Map[Q, R any](ctx context.Context, elements []Q, build func(Q) R, refuse func(Q, error) R) []R {
	a := From(ctx)
	results := make([]R, len(elements))
	if a == nil {
		for i, one := range elements {
			results[i] = build(one)
		}
		return results
	}
	for i := 0; i < len(elements) && a.err == nil; i++ {
		before := a.size // a nested call counts parts of this result
		results[i] = build(elements[i])
		a.grow(before + Measure(&results[i]).Total())
	}
	if a.err != nil {
		for i, one := range elements {
			results[i] = refuse(one, a.err)
		}
	}
	return results
}

// grow sets the total size of Map's results and reserves it. If that fails, or the context has ended during a large
// response, it sets a.err, which stops Map.
func (a *Account) grow(size int64) {
	a.size = size
	if a.err == nil && size > Free {
		a.err = a.ctx.Err()
	}
	if a.err == nil {
		a.err = a.Reserve(size)
	}
}
