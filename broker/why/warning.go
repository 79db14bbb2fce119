package why

import (
	"github.com/oncelog/oncelog/broker/internal/explain"
	"github.com/oncelog/oncelog/protocol/event"
)

// Warnings returns a function that takes a broker's events in order. It returns a cause and advice if e shows that a member or a
// transaction has timed out, or that a client cannot recover by itself, and otherwise empty strings. It is not safe for concurrent use.
func Warnings() func(e *event.Event) (cause, do string) { return new(explain.Warner).Warning }
