package broker

import (
	"errors"

	"github.com/oncelog/oncelog/broker/internal/membership"
	"github.com/oncelog/oncelog/broker/internal/settings"
)

// Errors that this package returns.
var (
	// ErrClosed is returned after the broker has been closed.
	ErrClosed = errors.New("broker: closed")
	// ErrConfig is wrapped by errors about invalid settings.
	ErrConfig = settings.ErrInvalid
	// ErrNewerFormat is returned if the data directory was written by a newer release.
	ErrNewerFormat = membership.ErrNewerFormat
	// ErrResetDisabled is returned by a reset or a clear while oncelog.reset.enable is off.
	ErrResetDisabled = errors.New("this broker does not allow a reset or a clear, which delete all records: to allow them, start the broker with oncelog.reset.enable=true")
)
