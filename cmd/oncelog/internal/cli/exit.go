package cli

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"io"
	"io/fs"
	"net"
	"strings"
	"syscall"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kgo"

	"github.com/oncelog/oncelog/cmd/oncelog/internal/processes"
	"github.com/oncelog/oncelog/internal/apiname"
	"github.com/oncelog/oncelog/internal/leaders"
	"github.com/oncelog/oncelog/internal/phrase"
	"github.com/oncelog/oncelog/internal/schema/serde"
)

// Exit codes, the same for every command.
const (
	ExitOK          = 0
	ExitFailed      = 1 // the request was rejected, or a check found a harm
	ExitUsage       = 2 // the command line or a configuration is wrong
	ExitUnreachable = 3 // no broker responded in time
	ExitIncomplete  = 4 // a verdict or a list is incomplete
	ExitInterrupted = 130
)

// errNoBroker reports that none of the command's brokers responds.
var errNoBroker = errors.New("cannot reach a broker")

// An exitError is an error with the exit code that it causes.
type exitError struct {
	code int
	err  error
}

func (e *exitError) Error() string { return e.err.Error() }
func (e *exitError) Unwrap() error { return e.err }

// Usage returns a formatted error with exit code ExitUsage, for a mistake in the command line or a configuration.
func Usage(format string, args ...any) error {
	return &exitError{ExitUsage, fmt.Errorf(format, args...)}
}

// Failed returns a formatted error that causes the given exit code.
func Failed(code int, format string, args ...any) error {
	return &exitError{code, fmt.Errorf(format, args...)}
}

// An unsavedError is a failure to save data while a command ends.
type unsavedError struct{ error }

func (e unsavedError) Unwrap() error { return e.error }

// NotSaved marks err, which may be nil, as a failure to save data while a command ends. An interrupt
// does not cause such an error, so Report prints it even after one.
func NotSaved(err error) error {
	if err == nil {
		return nil
	}
	return unsavedError{err}
}

// A requestError is the error of a request to the brokers of -b, without advice of its own.
type requestError struct{ error }

func (e requestError) Unwrap() error { return e.error }

// RequestFailed returns a formatted error with exit code ExitFailed, for a failed request to the brokers of -b. If it wraps
// a timeout or a network error, Report adds which response is missing.
func RequestFailed(format string, args ...any) error {
	return &exitError{ExitFailed, requestError{fmt.Errorf(format, args...)}}
}

// Report prints err, if any, on standard error with advice on connection problems, and returns the exit code for it. It
// prints nothing for an interrupt, apart from an error of NotSaved and a processes.StopError.
func (a *App) Report(ctx context.Context, err error) int {
	if err == nil {
		return ExitOK
	}
	code := ExitCode(ctx, err)
	if code == ExitInterrupted {
		if stop, ok := errors.AsType[processes.StopError](err); ok {
			err = NotSaved(stop)
		}
		if unsaved, ok := errors.AsType[unsavedError](err); ok {
			fmt.Fprintf(a.Err, "oncelog: %s\n", phrase.PrintableLines(unsaved.Error()))
			return ExitFailed
		}
		return code
	}
	text, hint := a.explainAccess(err)
	// The error may quote names that clients have chosen.
	fmt.Fprintf(a.Err, "oncelog: %s\n", phrase.PrintableLines(withPlainArguments(apiname.InErrorText(text), a.Args)))
	var exit *exitError // an error that is not about the brokers of -b contains its own advice
	hasAdvice := errors.As(err, &exit) && !errors.Is(err, errNoBroker) || errors.Is(err, serde.ErrNoAnswer)
	needsAdvice := code == ExitUnreachable && !hasAdvice
	lacksResponse := needsAdvice || errors.As(err, new(requestError)) && isNoResponse(err)
	isLeaderless := errors.As(err, new(leaders.MissingError)) // the cluster has responded
	afterResponse := a.responseHint(err)                      // before the requests of advertisedHint take time
	if (code == ExitUnreachable || a.dials.failed.Load()) && !errors.Is(err, errAdvertised) && !isLeaderless {
		hint = cmp.Or(phrase.Printable(a.advertisedHint(ctx)), hint)
	}
	switch {
	case hint != "":
		fmt.Fprintf(a.Err, "  %s\n", hint)
	case !lacksResponse, isLeaderless, !a.triedBrokers.Load():
	case afterResponse != "":
		fmt.Fprintf(a.Err, "  %s\n", phrase.Printable(afterResponse))
	case !needsAdvice:
	case a.triedConsole(context.WithoutCancel(ctx)):
		fmt.Fprintf(a.Err, "  %s is the console of oncelog dev, not its broker; pass the address that it prints after \"Kafka\"\n",
			a.Client.Brokers[0])
	default:
		fmt.Fprintf(a.Err, "  tried %s; is a broker running there? Start one with: oncelog dev\n", strings.Join(a.Client.Brokers, ","))
	}
	return code
}

// triedConsole reports whether the command has tried the brokers of -b, and the first of them is a console instead.
func (a *App) triedConsole(ctx context.Context) bool {
	return a.triedBrokers.Load() && len(a.Client.Brokers) > 0 && (Page{Address: a.Client.Brokers[0]}).HasDemos(ctx)
}

// IsNoBroker reports whether err means that no broker responds.
func IsNoBroker(err error) bool { return errors.Is(err, errNoBroker) }

// OrPage returns an errNoBroker error that wraps err if the first address of -b is a console page instead of a broker.
// Otherwise it returns err unchanged.
func (a *App) OrPage(ctx context.Context, err error) error {
	if a.triedConsole(ctx) {
		return &exitError{ExitUnreachable, fmt.Errorf("%w: %w", errNoBroker, err)}
	}
	return err
}

// ExplainDeleted adds advice to err if it indicates that a topic or group was deleted while the command used it. The
// client keeps the old topic's id, so the command must be restarted.
func ExplainDeleted(err error) error {
	switch {
	case errors.Is(err, kerr.UnknownTopicID):
		return fmt.Errorf("%w\n  the topic was deleted, perhaps by a reset; start the command again", err)
	case errors.Is(err, kerr.UnknownMemberID), errors.Is(err, kerr.GroupIDNotFound):
		return fmt.Errorf("%w\n  the group was deleted, perhaps by a reset, or it removed this member; start the command again", err)
	}
	return err
}

// ExitCode returns the exit code that err causes. If ctx is done, the command was interrupted, and
// err is taken for a result of that.
func ExitCode(ctx context.Context, err error) int {
	if ctx.Err() != nil {
		return ExitInterrupted
	}
	if exit, ok := errors.AsType[*exitError](err); ok {
		return exit.code
	}
	if ended, ok := errors.AsType[*processes.EndedError](err); ok { // a broker of dev --processes, which has printed the cause
		return max(ended.ExitCode(), ExitFailed)
	}
	switch {
	case isNoResponse(err):
		return ExitUnreachable
	case strings.HasPrefix(err.Error(), "unknown command"), strings.HasPrefix(err.Error(), "required flag"), wrongPath(err):
		return ExitUsage
	}
	return ExitFailed
}

// isNoResponse reports whether err is a timeout or a network error.
func isNoResponse(err error) bool {
	return errors.Is(err, context.DeadlineExceeded) || errors.Is(err, io.EOF) || errors.Is(err, kgo.ErrRecordTimeout) || isNetworkError(err)
}

// isNetworkError reports whether err comes from a connection or a DNS lookup. A test for net.Error would not do,
// because the operating system's file errors implement it too.
func isNetworkError(err error) bool {
	var (
		connection *net.OpError
		name       *net.DNSError
		ended      *kgo.ErrFirstReadEOF
	)
	return errors.As(err, &connection) || errors.As(err, &name) || errors.As(err, &ended)
}

// wrongPath reports whether err is a file error caused by an unusable path: no permission, a read-only file system, a
// directory in place of a file, or the reverse.
func wrongPath(err error) bool {
	var path *fs.PathError
	return errors.As(err, &path) && (errors.Is(err, fs.ErrPermission) || errors.Is(err, syscall.ENOTDIR) || errors.Is(err, syscall.EISDIR) || errors.Is(err, syscall.EROFS))
}
