package await

import (
	"context"
	"time"
)

// A Watched is a wait that package service runs, so that it allows for the starts of the service under test.
type Watched struct {
	Wait    func(context.Context) error // can be called several times; only the last call counts
	Timeout time.Duration
	// NeedsService is true if the wait must not begin before the service has taken up its work.
	NeedsService bool
}

// Missing returns the error of a wait whose condition, described by text, was unmet at its timeout.
func Missing(text string) *MissingError { return &MissingError{text} }

// unwatched runs a wait without a service.
func unwatched(ctx context.Context, w Watched) error {
	ctx, cancel := context.WithTimeout(ctx, w.Timeout)
	defer cancel()
	return w.Wait(ctx)
}
