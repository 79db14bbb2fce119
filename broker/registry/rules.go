package registry

import (
	"bytes"
	"encoding/json"
	"net/http"

	"github.com/oncelog/oncelog/protocol/event"
)

// The registry drops rule sets, as Confluent's Community edition does (RuleSetHandler). Clients run the rules, so they then
// skip a validation or an encryption without an error.

// ruleCounts holds only the number of rules of each kind in a rule set.
type ruleCounts struct{ DomainRules, MigrationRules, EncodingRules []struct{} }

func (c *ruleCounts) total() int {
	return len(c.DomainRules) + len(c.MigrationRules) + len(c.EncodingRules)
}

// hasRuleSet reports whether the body of a registration or a config has a rule set that is not empty, or is malformed.
func hasRuleSet(body []byte) bool {
	if !bytes.Contains(body, []byte(`uleSet"`)) {
		return false
	}
	var sent struct{ RuleSet, DefaultRuleSet, OverrideRuleSet ruleCounts }
	return json.Unmarshal(body, &sent) != nil || sent.RuleSet.total()+sent.DefaultRuleSet.total()+sent.OverrideRuleSet.total() > 0
}

// reportDroppedRules logs a warning, and emits an event, for a request that has succeeded without its rule set.
func (g *Registry) reportDroppedRules(r *http.Request) {
	e, wish := describe(r)
	e.State, e.Reason = event.RuleSetDropped, "accepted "+wish+" without its rule set, so clients do not validate or encrypt records by it"
	g.logger.Warn("the schema registry "+e.Reason+"; only Confluent Enterprise and Cloud keep rule sets", "path", r.URL.Path)
	g.emit(&e)
}
