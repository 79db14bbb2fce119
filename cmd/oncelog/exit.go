package main

import (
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

	"github.com/oncelog/oncelog/broker/registry/serde"
	"github.com/oncelog/oncelog/cmd/oncelog/explain"
	"github.com/oncelog/oncelog/cmd/oncelog/processes"
)

// Exit codes, the same for every command.
const (
	exitOK          = 0
	exitFailed      = 1 // what was asked was refused, or a check failed
	exitUsage       = 2 // the command line or a configuration is wrong
	exitUnreachable = 3 // no broker answered in time
	exitIncomplete  = 4 // some checks could not be judged
	exitInterrupted = 130
)

// errNoBroker says that none of those that a command was told of answers.
var errNoBroker = errors.New("cannot reach a broker")

// An exitError carries the exit code that its cause asks for.
type exitError struct {
	code int
	err  error
}

func (e *exitError) Error() string { return e.err.Error() }
func (e *exitError) Unwrap() error { return e.err }

// usage is a mistake in the command line or a configuration.
func usage(format string, args ...any) error {
	return &exitError{exitUsage, fmt.Errorf(format, args...)}
}

// failed is an answer that was not the wanted one.
func failed(code int, format string, args ...any) error {
	return &exitError{code, fmt.Errorf(format, args...)}
}

// report prints err, if any, and returns the exit code for it.
func (a *app) report(ctx context.Context, err error) int {
	if err == nil {
		return exitOK
	}
	code := exitCode(ctx, err)
	if code == exitInterrupted {
		return code
	}
	// The error may quote names that clients have chosen.
	fmt.Fprintf(a.err, "oncelog: %s\n", explain.PrintableLines(withPlainArguments(err.Error(), a.args)))
	var said *exitError // what is not about the brokers of -b says itself what to do
	hint := accessHint(err)
	switch {
	case hint != "":
		fmt.Fprintf(a.err, "  %s\n", hint)
	case code != exitUnreachable, errors.As(err, &said) && !errors.Is(err, errNoBroker), errors.Is(err, serde.ErrNoAnswer):
	case len(a.client.brokers) > 0 && servesPage(context.WithoutCancel(ctx), a.client.brokers[0]):
		fmt.Fprintf(a.err, "  %s is the page of oncelog dev, not its broker; pass the address that it prints after \"Kafka\"\n", a.client.brokers[0])
	default:
		fmt.Fprintf(a.err, "  tried %s; is a broker running there? Start one with: oncelog dev\n", strings.Join(a.client.brokers, ","))
	}
	return code
}

// orPage tells the failure of a first request to a broker from that to a page.
func (a *app) orPage(ctx context.Context, err error) error {
	if len(a.client.brokers) > 0 && servesPage(ctx, a.client.brokers[0]) {
		return &exitError{exitUnreachable, fmt.Errorf("%w: %w", errNoBroker, err)}
	}
	return err
}

// explainDeleted adds what to do if a topic or group was deleted while a command used it. The client keeps the old topic's id.
func explainDeleted(err error) error {
	switch {
	case errors.Is(err, kerr.UnknownTopicID):
		return fmt.Errorf("%w\n  the topic was deleted, perhaps by a reset; start the command again", err)
	case errors.Is(err, kerr.UnknownMemberID), errors.Is(err, kerr.GroupIDNotFound):
		return fmt.Errorf("%w\n  the group was deleted, perhaps by a reset, or it removed this member; start the command again", err)
	}
	return err
}

func exitCode(ctx context.Context, err error) int {
	var exit *exitError
	if errors.As(err, &exit) {
		return exit.code
	}
	var ended *processes.EndedError // a broker of dev --processes, which has said why
	if errors.As(err, &ended) {
		return max(ended.ExitCode(), exitFailed)
	}
	if ctx.Err() != nil {
		return exitInterrupted
	}
	switch {
	case errors.Is(err, context.DeadlineExceeded), errors.Is(err, io.EOF), errors.Is(err, kgo.ErrRecordTimeout), ofNetwork(err):
		return exitUnreachable
	case strings.HasPrefix(err.Error(), "unknown command"), strings.HasPrefix(err.Error(), "required flag"), wrongPath(err):
		return exitUsage
	}
	return exitFailed
}

// ofNetwork tells errors of connections from those of files. net.Error does not: the
// errors that the operating system gives for files implement it, too.
func ofNetwork(err error) bool {
	var (
		connection *net.OpError
		name       *net.DNSError
		ended      *kgo.ErrFirstReadEOF
	)
	return errors.As(err, &connection) || errors.As(err, &name) || errors.As(err, &ended)
}

// wrongPath tells a file or folder that cannot be used as it was named: one without
// permission, or a folder in place of a file.
func wrongPath(err error) bool {
	var path *fs.PathError
	return errors.As(err, &path) && (errors.Is(err, fs.ErrPermission) || errors.Is(err, syscall.ENOTDIR) || errors.Is(err, syscall.EISDIR) || errors.Is(err, syscall.EROFS))
}
