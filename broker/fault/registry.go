package fault

import (
	"fmt"
	"slices"

	"github.com/twmb/franz-go/pkg/kmsg"
)

// SchemaRegistry is a pseudo API key for rules about the HTTP requests to a schema registry. Rules without api= do not
// match those requests.
const SchemaRegistry int16 = 10_000

const registryName = "SchemaRegistry"

// UnknownID responds that no schema has the requested ID.
const UnknownID Act = "unknown-id"

// ofRegistry lists the acts that apply to schema registry requests.
var ofRegistry = []Act{Drop, LoseAnswer, Delay, Hold, UnknownID}

// nameOf returns the name of an API key as it is written in rules.
func nameOf(key int16) string {
	if key == SchemaRegistry {
		return registryName
	}
	return kmsg.NameForKey(key)
}

// OfRegistry reports whether the rule applies to schema registry requests.
func (r *Rule) OfRegistry() bool { return slices.Contains(r.Match.APIs, SchemaRegistry) }

// checkRegistry returns an error if the rule combines api=SchemaRegistry with other APIs or an unsupported action, or
// uses the action UnknownID with another API. It sets that API for an UnknownID rule that has none.
func (r *Rule) checkRegistry() error {
	if r.Act == UnknownID && len(r.Match.APIs) == 0 {
		r.Match.APIs = []int16{SchemaRegistry}
	}
	switch {
	case r.Act == UnknownID && !r.OfRegistry(), r.OfRegistry() && len(r.Match.APIs) > 1:
		return fmt.Errorf("%s needs a rule of its own for api=%s", r.Act, registryName)
	case r.OfRegistry() && !slices.Contains(ofRegistry, r.Act), r.OfRegistry() && r.At == "response":
		return fmt.Errorf("api=%s supports only the faults %v, before the registry gets the request", registryName, ofRegistry)
	}
	return nil
}

// RegistryRequest returns the Event for a schema registry request from client. byID reports whether it looks up a schema by its ID.
func RegistryRequest(client string, byID bool) Event {
	e := new(Match).event()
	e.Key = SchemaRegistry
	e.ClientID = client
	e.byID = byID
	return e
}
