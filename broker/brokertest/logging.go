package brokertest

import (
	"context"
	"log/slog"
	"testing"
)

// loggerOf returns the logger for a broker of the test t: the one in options or, with -v, one that writes warnings and
// errors to the test's output. Otherwise it returns nil.
func loggerOf(t testing.TB, options Options) *slog.Logger {
	if options.Logger != nil || !testing.Verbose() {
		return options.Logger
	}
	return slog.New(slog.NewTextHandler(t.Output(), &slog.HandlerOptions{Level: slog.LevelWarn}))
}

// A memoryLog is the log of a broker without a port. It leaves the address out of the entry "listening", because a real
// broker may be at that address.
type memoryLog struct{ slog.Handler }

func (l memoryLog) Handle(ctx context.Context, entry slog.Record) error {
	if entry.Message != "listening" {
		return l.Handler.Handle(ctx, entry)
	}
	corrected := slog.NewRecord(entry.Time, entry.Level, "listening in memory, without a port", entry.PC)
	for attribute := range entry.Attrs {
		if attribute.Key != "address" {
			corrected.AddAttrs(attribute)
		}
	}
	return l.Handler.Handle(ctx, corrected)
}

func (l memoryLog) WithAttrs(attributes []slog.Attr) slog.Handler {
	return memoryLog{l.Handler.WithAttrs(attributes)}
}

func (l memoryLog) WithGroup(name string) slog.Handler { return memoryLog{l.Handler.WithGroup(name)} }
