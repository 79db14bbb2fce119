package why

import (
	"github.com/oncelog/oncelog/broker/console"
	"github.com/oncelog/oncelog/broker/internal/explain"
)

// AttachStrict makes the text for a failed test end with what the strict mode has done. It must be called after Attach.
func AttachStrict(config *console.Config) {
	if config.Problems != nil {
		config.Problems = explain.WithStrictText(config.Problems, config.Events)
	}
}
