package serve

import (
	"context"
	"errors"
	"fmt"
	"io/fs"
	"net"
	"os"
	"syscall"

	"github.com/twmb/franz-go/pkg/kerr"

	"github.com/oncelog/oncelog/broker"
	"github.com/oncelog/oncelog/cmd/oncelog/internal/cli"
	"github.com/oncelog/oncelog/internal/oserr"
)

// startError wraps an error from starting a broker. Errors in the configuration, the features or the listen address
// become usage errors.
func startError(err error) error {
	var listening *net.OpError
	switch {
	case errors.Is(err, broker.ErrConfig):
		return cli.Failed(cli.ExitUsage, "%w", err)
	case errors.Is(err, kerr.InvalidUpdateVersion): // of --feature
		return cli.Usage("start the broker: %w", err)
	case errors.As(err, &listening):
		return listenError("start the broker", err, "--port or listeners")
	case errors.Is(err, context.DeadlineExceeded): // the advice about the brokers of -b does not apply
		return cli.Failed(cli.ExitUnreachable, "start the broker: %w", err)
	}
	return fmt.Errorf("start the broker: %w", err)
}

// listenError returns the usage error for an action that could not open its listener, with advice that fits the cause.
// flags names the flags that set the address.
func listenError(action string, err error, flags string) error {
	switch {
	case oserr.IsAddressInUse(err):
		return cli.Usage("%s: %w; stop the program that listens there, or choose another port (%s); 0 takes a free one", action, err, flags)
	case errors.Is(err, fs.ErrPermission):
		return cli.Usage("%s: %w; choose a port that this user may open (%s)", action, err, flags)
	case errors.Is(err, syscall.EMFILE), errors.Is(err, syscall.ENFILE):
		return cli.Usage("%s: %w", action, withFileLimit(err))
	}
	return cli.Usage("%s: %w; check the address (%s)", action, err, flags)
}

var errFileLimit = errors.New("raise the limit of open files (ulimit -n)")

// withFileLimit adds errFileLimit, once, to the error of a socket or pipe that the limit of open files has caused. It
// returns any other error, and nil, unchanged. For files, package vfs names the limit.
func withFileLimit(err error) error {
	if call, ok := errors.AsType[*os.SyscallError](err); !ok || !errors.Is(call, syscall.EMFILE) || errors.Is(err, errFileLimit) {
		return err
	}
	return fmt.Errorf("%w; %w", err, errFileLimit)
}
