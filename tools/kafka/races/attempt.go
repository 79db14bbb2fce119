package main

import (
	"context"
	"fmt"
	"reflect"
	"slices"
	"strings"
	"time"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/kmsg"
	"github.com/twmb/franz-go/pkg/kversion"
)

// timeout limits one request, and one wait for a state.
const timeout = time.Minute

// versions has the newest versions that name topics, and in which OffsetFetch has one group.
var versions = map[kmsg.Key]int16{
	kmsg.Produce: 12, kmsg.Fetch: 12, kmsg.OffsetCommit: 9, kmsg.TxnOffsetCommit: 5, kmsg.OffsetFetch: 7, kmsg.DeleteTopics: 5,
}

// An attempt is one run of a probe, with its own connections. The topic, group and transactional id that it creates have its name.
type attempt struct {
	*cluster
	client        *kgo.Client
	number        int
	name          string
	first, second int32  // the brokers for its requests; successive attempts use all pairs
	confirm       func() // runs after all attempts were observed
}

func (c *cluster) newAttempt() (*attempt, error) {
	client, err := newClient(c.bootstrap)
	if err != nil {
		return nil, err
	}
	number, n := int(c.attempts.Add(1)-1), len(c.brokers)
	return &attempt{
		cluster: c, client: client, number: number, name: fmt.Sprint("races-", number),
		first: c.brokers[number%n], second: c.brokers[number/n%n], confirm: func() {},
	}, nil
}

// newClient returns a client for kgo.Broker.Request, which neither splits nor repeats a request.
func newClient(bootstrap string) (*kgo.Client, error) {
	limits := kversion.Stable()
	for key, version := range versions {
		limits.SetMaxKeyVersion(key.Int16(), version)
	}
	return kgo.NewClient(kgo.SeedBrokers(strings.Split(bootstrap, ",")...), kgo.ClientID("races"), kgo.MaxVersions(limits),
		kgo.RequestTimeoutOverhead(timeout), kgo.DisableClientMetrics())
}

func (a *attempt) broker(id int32) *kgo.Broker { return a.client.Broker(int(id)) }

// A failure is the panic with which an attempt gives up. Only catch recovers it.
type failure struct{ error }

func fail(format string, args ...any) { panic(failure{fmt.Errorf(format, args...)}) }

// catch calls f, and returns the reason if f has called fail.
func catch(f func()) (err error) {
	defer func() {
		switch p := recover().(type) {
		case nil:
		case failure:
			err = p.error
		default:
			panic(p)
		}
	}()
	f()
	return nil
}

// send sends request once, and returns the response and its first error. It fails on each error that is not among expected.
func send[R kmsg.Response](b *kgo.Broker, request kmsg.Request, expected ...error) (R, error) {
	ctx, cancel := context.WithTimeout(context.Background(), timeout)
	defer cancel()
	response, err := b.Request(ctx, request)
	if err != nil {
		fail("%s: %w", kmsg.NameForKey(request.Key()), err)
	}
	err = firstError(reflect.ValueOf(response).Elem())
	if err != nil && !slices.Contains(expected, err) {
		fail("%s: %w", kmsg.NameForKey(request.Key()), err)
	}
	return response.(R), err
}

// notReady lists the errors after which a client repeats its request.
var notReady = []error{
	kerr.UnknownTopicOrPartition, kerr.LeaderNotAvailable, kerr.NotLeaderForPartition, kerr.OffsetNotAvailable, kerr.NotEnoughReplicas,
	kerr.CoordinatorNotAvailable, kerr.CoordinatorLoadInProgress, kerr.NotCoordinator, kerr.ConcurrentTransactions,
}

// must repeats request while a topic, a leader or a coordinator is not ready, and returns a response without errors.
func must[R kmsg.Response](b *kgo.Broker, request kmsg.Request) (response R) {
	await("a response to "+kmsg.NameForKey(request.Key())+" without errors", func() bool {
		var err error
		response, err = send[R](b, request, notReady...)
		return err == nil
	})
	return response
}

// do is like must, for a caller that does not need the response.
func do(b *kgo.Broker, request kmsg.Request) { must[kmsg.Response](b, request) }

// await calls done until it returns true.
func await(what string, done func() bool) {
	deadline := time.Now().Add(timeout)
	for pause := 5 * time.Millisecond; !done(); pause = min(2*pause, 100*time.Millisecond) {
		if time.Now().After(deadline) {
			fail("waited %s for %s", timeout, what)
		}
		time.Sleep(pause)
	}
}

// firstError returns the first error code in v, which is a response or a part of one.
func firstError(v reflect.Value) (err error) {
	switch v.Kind() {
	case reflect.Struct:
		if code := v.FieldByName("ErrorCode"); code.IsValid() {
			err = kerr.ErrorForCode(int16(code.Int()))
		}
		for i := 0; i < v.NumField() && err == nil; i++ {
			err = firstError(v.Field(i))
		}
	case reflect.Slice:
		for i := 0; i < v.Len() && err == nil; i++ {
			err = firstError(v.Index(i))
		}
	}
	return err
}
