package console

import (
	"github.com/oncelog/oncelog/testkit/explain"
	"github.com/oncelog/oncelog/testkit/internal/account"
)

// AttachExplanations adds the explanations to the configuration of a page, whose Client and Events must already be set.
// If Wait is set too, the text for a failed test begins with what the test has waited for.
func AttachExplanations(config *Config) {
	config.Why = explain.Handler(config.Client, config.Events)
	named := new(account.Named)
	if config.Wait != nil {
		config.Wait = explain.NoteWaits(config.Wait, named)
	}
	config.Problems = explain.ProblemsHandler(config.Client, config.Events, named)
	config.History = explain.RecordHistories(config.Client, config.Events)
	config.Copies = explain.MarkCopies(config.Events)
}

// AttachStrict makes the text for a failed test end with what the strict mode has done. It must be called after AttachExplanations.
func AttachStrict(config *Config) {
	if config.Problems != nil {
		config.Problems = explain.WithStrictText(config.Problems, config.Events)
	}
}
