package local

import (
	"log/slog"
	"net/http"
	"slices"

	"github.com/oncelog/oncelog/broker/fault"
	"github.com/oncelog/oncelog/internal/strictmode"
	"github.com/oncelog/oncelog/internal/strictmode/unready"
)

// IsStrict reports whether the brokers run in the strict mode.
func (c *Cluster) IsStrict() bool { return len(c.Nodes) > 0 && strictmode.IsOn(c.Nodes[0].Properties) }

// withReadyCoordinators returns a handler of the fault rules that keeps the strict mode's errors from using up a new rule.
func (c *Cluster) withReadyCoordinators(faults http.Handler) http.Handler {
	return http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		earlier := c.rules.List()
		faults.ServeHTTP(w, r) // its short response is sent when this function returns
		if r.Method != http.MethodPost {
			return
		}
		for _, added := range c.rules.List() {
			if slices.ContainsFunc(earlier, func(s fault.Standing) bool { return s.ID == added.ID }) {
				continue
			}
			rule := unready.Rule{Match: unready.Match(added.Rule.Match), AtOnce: added.Rule.AtOnce()}
			if err := unready.Skip(r.Context(), rule, c.clientOptions()); err != nil {
				slog.Warn("a fault rule may meet the error of a coordinator that is not ready", "error", err)
			}
		}
	})
}
