package cli

import (
	"context"
	"errors"
	"testing"
	"testing/synctest"
	"time"

	"github.com/twmb/franz-go/pkg/kerr"
)

func TestRetryEnds(t *testing.T) {
	for answer, want := range map[error]time.Duration{kerr.NotCoordinator: time.Minute, kerr.UnknownTopicOrPartition: 0, nil: 0} {
		synctest.Test(t, func(t *testing.T) {
			a := &App{Client: ClientFlags{Timeout: time.Minute}}
			began := time.Now()
			err := a.Retry(t.Context(), func() error { return answer })
			if took := time.Since(began); !errors.Is(err, answer) || took != want {
				t.Errorf("%v after %v, want %v after %v", err, took, answer, want)
			}
		})
	}
}

func TestRetryReportsTheCauseOfATimeout(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		a := &App{Client: ClientFlags{Timeout: time.Minute}}
		ctx, cancel := context.WithTimeout(t.Context(), a.Client.Timeout)
		defer cancel()
		calls := 0
		err := a.Retry(ctx, func() error {
			if calls++; calls == 1 {
				return kerr.NotCoordinator
			}
			<-ctx.Done()
			return ctx.Err()
		})
		if !errors.Is(err, kerr.NotCoordinator) {
			t.Errorf("%v, want the error of the broker", err)
		}
	})
}
