package why

import (
	"github.com/oncelog/oncelog/broker/internal/explain"
	"github.com/oncelog/oncelog/protocol/event"
)

// Warning returns a cause and advice if e alone shows that a member or a transaction has timed out, or that a client cannot recover
// by itself. Otherwise it returns empty strings.
func Warning(e *event.Event) (cause, do string) { return explain.Warning(e) }
