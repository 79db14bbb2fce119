package try

import (
	"strings"
	"testing"
	"time"

	"github.com/oncelog/oncelog/cmd/oncelog/internal/try/config"
	"github.com/oncelog/oncelog/cmd/oncelog/internal/try/verdict"
)

func TestTheLastErrorIsNoStackFrame(t *testing.T) {
	for text, want := range map[string]string{
		"Traceback:\n  File \"errors.py\"\nUniqueViolation error: taken\nDETAIL: order-1\n":    "UniqueViolation error: taken",
		"\x1b[31mjava.lang.IllegalStateException: no\x1b[0m\n\tat a.ErrorHandler\nINFO idle":   "java.lang.IllegalStateException: no",
		"panic: no offsets\n\ngoroutine 21 [running]:\nlog.Panicf({0x8a})\n\tlog.go:460 +0x74": "panic: no offsets",
		"all is well": "",
	} {
		if got, _ := lastErrorIn(text); got != want {
			t.Errorf("%q, want %q", got, want)
		}
	}
}

func TestAnOutageThatEndedEarlyIsNamed(t *testing.T) {
	for seconds, want := range map[float64]string{30: "No outage lasted longer than 30s.", 4.2: "The outage of run 3 ended after 4s,"} {
		r := &verdict.Result{Settings: config.Settings{Inputs: []string{"orders"}, Timeout: time.Minute}}
		r.Tried = []verdict.Run{{N: 2, Outlasted: true, Outage: 30}, {N: 3, Outlasted: true, Outage: seconds}}
		if got := verdict.Unchecked(r); len(got) != 1 || !strings.HasPrefix(got[0], want) {
			t.Errorf("%q, want %q", got, want)
		}
	}
}
