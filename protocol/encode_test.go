package protocol

import (
	"context"
	"errors"
	"fmt"
	"math"
	"strings"
	"testing"
	"unicode/utf8"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"
)

// If a response has a string too long to encode, Serve responds with UNKNOWN_SERVER_ERROR or, without a top-level error
// code, closes the connection. AppendResponse returns ErrTooLong.
func TestAnswerThatDoesNotFit(t *testing.T) {
	long := strings.Repeat("x", math.MaxInt16+1)
	var told error
	table, err := NewTable(
		On(0, 6, func(_ context.Context, _ *kmsg.FindCoordinatorRequest, resp *kmsg.FindCoordinatorResponse) error {
			resp.Host, resp.Coordinators = long, []kmsg.FindCoordinatorResponseCoordinator{{Host: long}}
			return nil
		}),
		On(0, 4, func(_ context.Context, _ *kmsg.DescribeConfigsRequest, resp *kmsg.DescribeConfigsResponse) error {
			resp.Resources = []kmsg.DescribeConfigsResponseResource{{ResourceName: long}}
			return nil
		}))
	if err != nil {
		t.Fatal(err)
	}
	table.Unexpected = func(_ context.Context, _ *Request, err error) { told = err }

	find := kmsg.NewPtrFindCoordinatorRequest()
	find.Version = 3
	reply, err := table.Serve(t.Context(), requestFrame(find, find.Version), nil)
	if err != nil || !errors.Is(told, ErrTooLong) {
		t.Fatalf("%v; told %v", err, told)
	}
	_, body, err := ParseResponse(find.Key(), find.Version, reply[lengthSize:])
	if err != nil {
		t.Fatal(err)
	}
	answer := kmsg.NewPtrFindCoordinatorResponse()
	answer.Version = find.Version
	if err := answer.ReadFrom(body); err != nil || answer.ErrorCode != kerr.UnknownServerError.Code {
		t.Errorf("%v, code %d, want UNKNOWN_SERVER_ERROR", err, answer.ErrorCode)
	}

	describe := kmsg.NewPtrDescribeConfigsRequest()
	describe.Version = 4
	if reply, err := table.Serve(t.Context(), requestFrame(describe, describe.Version), nil); !errors.Is(err, ErrClose) || reply != nil {
		t.Errorf("without a place for an error: %v, %d bytes, want ErrClose", err, len(reply))
	}
	if _, err := AppendResponse(nil, 1, &kmsg.FindCoordinatorResponse{Host: long}); !errors.Is(err, ErrTooLong) {
		t.Errorf("AppendResponse: %v", err)
	}
}

func TestMessagesAreShort(t *testing.T) {
	long := *Message(fmt.Errorf("%s: %w", strings.Repeat("\u00e4", math.MaxInt16), kerr.InvalidConfig))
	if len(long) > maxMessage+100 || !utf8.ValidString(long) || !strings.HasSuffix(long, "... (65534 bytes)") {
		t.Errorf("%d bytes that end with %q", len(long), long[len(long)-30:])
	}
	if short := *Message(fmt.Errorf("short: %w", kerr.InvalidConfig)); short != "short" {
		t.Errorf("got %q", short)
	}
}
