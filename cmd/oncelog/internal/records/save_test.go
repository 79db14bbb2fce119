package records

import (
	"errors"
	"io"
	"strings"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kerr"

	"github.com/oncelog/oncelog/cmd/oncelog/internal/cli"
)

func TestSaveDoesNotRetryAfterItHasWritten(t *testing.T) {
	t.Parallel()
	a := &cli.App{Out: io.Discard, Err: io.Discard, Client: cli.ClientFlags{Timeout: time.Minute}}
	calls := 0
	err := saveWithRetries(t.Context(), a, func(out io.Writer, _ func(string)) error {
		calls++
		_, err := out.Write(make([]byte, saveBuffer+1))
		return errors.Join(err, kerr.LeaderNotAvailable)
	})
	if calls != 1 || err == nil || !strings.Contains(err.Error(), "the output is incomplete") {
		t.Errorf("%d calls and %v, want one call and an error that says what to do", calls, err)
	}
}
