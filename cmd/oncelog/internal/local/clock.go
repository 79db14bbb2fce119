package local

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"net/http"
	"strconv"
	"strings"
	"time"

	"github.com/twmb/franz-go/pkg/kerr"

	"github.com/oncelog/oncelog/internal/exactjson"
	"github.com/oncelog/oncelog/internal/lazy"
)

// A Clock is the response of /api/clock.
type Clock struct {
	Ahead string `json:"ahead"` // a Go duration, such as 1h0m0s
}

// A ClockMove is the request body of POST /api/clock.
type ClockMove struct {
	By string `json:"by"` // such as 90s, 1h or 8d
}

// days matches the leading days of a duration, which Go cannot parse: the 8d of +8d or 8d12h.
var days = lazy.Regexp(`^([0-9]+)d`)

// maxDays is how far the clock can be ahead.
const maxDays = 36_500

// ParseTime parses a positive duration such as 90s, 1h30m or 8d, with an optional plus sign. It rejects durations
// longer than maxDays days.
func ParseTime(text string) (time.Duration, error) {
	wrong, tooLong := fmt.Errorf("%q is not a time: write 90s, 1h or 8d", text), fmt.Errorf("the clock can be at most %d days ahead", maxDays)
	rest, whole := strings.TrimPrefix(strings.TrimSpace(text), "+"), time.Duration(0)
	if found := days().FindStringSubmatch(rest); found != nil {
		n, err := strconv.Atoi(found[1])
		if err != nil || n > maxDays {
			return 0, tooLong
		}
		whole = time.Duration(n) * 24 * time.Hour
		if rest = rest[len(found[0]):]; rest == "" {
			rest = "0s"
		}
	}
	part, err := time.ParseDuration(rest)
	switch {
	case err != nil:
		return 0, wrong
	case part < 0 || whole+part == 0:
		return 0, errors.New("the clock can only go forward: to set it back, reset the broker")
	case whole+part < 0 || whole+part > maxDays*24*time.Hour:
		return 0, tooLong
	}
	return whole + part, nil
}

// clockTime is the timeout for moving the clock.
const clockTime = 30 * time.Second

// clockHandler returns the handler for /api/clock: POST advances the clock by calling move, and GET calls it with 0.
// Both respond with how far the clock is ahead.
func clockHandler(move func(ctx context.Context, by time.Duration) (time.Duration, error)) http.Handler {
	respond := func(w http.ResponseWriter, r *http.Request, by time.Duration) {
		ctx, cancel := context.WithTimeout(r.Context(), clockTime)
		defer cancel()
		ahead, err := move(ctx, by)
		switch {
		case errors.Is(err, kerr.InvalidRequest):
			http.Error(w, err.Error(), http.StatusBadRequest)
			return
		case err != nil:
			http.Error(w, err.Error(), http.StatusServiceUnavailable)
			return
		}
		w.Header().Set("Content-Type", "application/json")
		_ = json.NewEncoder(w).Encode(Clock{ahead.String()}) // fails only if the client has disconnected
	}
	mux := http.NewServeMux()
	mux.HandleFunc("GET /api/clock", func(w http.ResponseWriter, r *http.Request) { respond(w, r, 0) })
	mux.HandleFunc("POST /api/clock", func(w http.ResponseWriter, r *http.Request) {
		var req ClockMove
		if err := exactjson.DecodeBody(r, 4<<10, &req); err != nil {
			http.Error(w, `send JSON such as {"by": "1h"}: `+err.Error(), http.StatusBadRequest)
			return
		}
		by, err := ParseTime(req.By)
		if err != nil {
			http.Error(w, err.Error(), http.StatusBadRequest)
			return
		}
		respond(w, r, by)
	})
	return mux
}
