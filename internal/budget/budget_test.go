package budget

import (
	"context"
	"errors"
	"slices"
	"strings"
	"sync"
	"testing"
	"testing/synctest"
	"time"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"
)

const limit = 4 << 20

type result struct {
	Data []byte
	Code int16
}

var kibibyte = make([]byte, 1<<10)

func refused(_ int, err error) result {
	if known, ok := errors.AsType[*kerr.Error](err); ok {
		return result{Code: known.Code}
	}
	return result{Code: -1}
}

// build calls Map on count elements with results of 1 KiB each. It returns the results, and how many of them Map built
// before it finished or gave up.
func build(ctx context.Context, count int) (results []result, built int) {
	results = Map(ctx, make([]int, count), func(int) result {
		built++
		return result{Data: kibibyte}
	}, refused)
	return results, built
}

func allHave(results []result, code int16) bool {
	return !slices.ContainsFunc(results, func(r result) bool { return r.Code != code || (r.Data == nil) != (code != 0) })
}

func TestMapStopsAtTheLimit(t *testing.T) {
	pool := NewPool(limit)
	ctx, account := pool.Open(t.Context(), nil)
	results, built := build(ctx, 100_000)
	if built > limit>>10 || len(results) != 100_000 || !allHave(results, kerr.PolicyViolation.Code) {
		t.Errorf("%d results were built, and the first of %d is %+v", built, len(results), results[0])
	}
	if err := account.Err(); err == nil || !strings.Contains(err.Error(), Setting+"=4194304") {
		t.Errorf("the error does not name the limit: %v", err)
	}
	account.Release()
	if results, _ := build(ctx, 3800); !allHave(results, 0) {
		t.Errorf("the next response is below the limit, and got %v", account.Err())
	}
	account.Release()
	if pool.used != 0 {
		t.Errorf("%d bytes are counted without a response", pool.used)
	}
}

func TestNestedResultsCountOnce(t *testing.T) {
	for count, fits := range map[int]bool{38: true, 42: false} {
		ctx, account := NewPool(limit).Open(t.Context(), nil)
		Map(ctx, make([]int, count), func(int) []result {
			results, _ := build(ctx, 100)
			return results
		}, func(int, error) []result { return nil })
		if (account.Err() == nil) != fits {
			t.Errorf("%d times 100 KiB: %v", count, account.Err())
		}
	}
}

func TestMapEndsWithTheConnection(t *testing.T) {
	ended, cancel := context.WithCancel(t.Context())
	cancel()
	ctx, account := NewPool(limit).Open(ended, nil)
	if results, _ := build(ctx, 10); !allHave(results, 0) {
		t.Errorf("a small response got %v", account.Err())
	}
	if _, built := build(ctx, 3000); built > Free>>10 || !errors.Is(account.Err(), context.Canceled) {
		t.Errorf("%d results were built, with the error %v", built, account.Err())
	}
}

func TestConcurrentResponsesTakeTurns(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		pool := NewPool(limit)
		var clients sync.WaitGroup
		for range 20 {
			clients.Go(func() {
				ctx, account := pool.Open(t.Context(), nil)
				defer account.Release()
				results := Map(ctx, make([]int, 3000), func(int) result {
					time.Sleep(time.Microsecond)
					pool.mu.Lock()
					defer pool.mu.Unlock()
					if pool.used > limit+limit/4 {
						t.Errorf("%d bytes are in use", pool.used)
					}
					return result{Data: kibibyte}
				}, refused)
				if !allHave(results, 0) {
					t.Errorf("a response below the limit got %v", account.Err())
				}
			})
		}
		clients.Wait()
	})
}

func TestWaitForMemoryIsBounded(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		pool := NewPool(limit)
		_, first := pool.Open(t.Context(), nil)
		if err := first.Reserve(limit); err != nil {
			t.Fatal(err)
		}
		_, second := pool.Open(t.Context(), nil)
		began := time.Now()
		if err := second.Reserve(Free); err != nil || time.Since(began) != 0 {
			t.Errorf("a small response got %v after %v", err, time.Since(began))
		}
		if err := second.Reserve(Free + 1); !errors.Is(err, kerr.RequestTimedOut) || time.Since(began) != maxWait {
			t.Errorf("got %v after %v", err, time.Since(began))
		}
	})
}

func TestOldestUnreadResponseMakesSpace(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		pool, began := NewPool(limit), time.Now()
		var dropped []int
		for i := range 7 {
			_, account := pool.Open(t.Context(), func() { dropped = append(dropped, i) })
			if err := account.Reserve(1 << 20); err != nil {
				t.Fatal(err)
			}
			account.Encoded(1 << 20)
			if i == 0 {
				time.AfterFunc(readTime/2, account.Release) // this client reads
			}
		}
		if !slices.Equal(dropped, []int{1, 2}) || time.Since(began) != readTime {
			t.Errorf("the connections %v were closed after %v, want 1 and 2 after %v", dropped, time.Since(began), readTime)
		}
	})
}

func TestMeasureIsCloseToTheEncoding(t *testing.T) {
	member := kmsg.DescribeGroupsResponseGroupMember{MemberID: "member", InstanceID: new("instance"), ProtocolMetadata: kibibyte}
	group := kmsg.DescribeGroupsResponseGroup{Group: "group", Members: slices.Repeat([]kmsg.DescribeGroupsResponseGroupMember{member}, 50)}
	response := &kmsg.DescribeGroupsResponse{Version: 6, Groups: []kmsg.DescribeGroupsResponseGroup{group, group}}
	response.UnknownTags.Set(7, make([]byte, 3000))
	size, encoded := Measure(response), int64(len(response.AppendTo(nil)))
	if size.Encoded < encoded || size.Encoded > encoded*102/100 || size.Structures < 100*100 || size.Structures > 100*180 {
		t.Errorf("measured %+v for 100 members that are encoded in %d bytes", size, encoded)
	}
}
