package cluster

import (
	"context"
	"maps"
	"math"
	"net"
	"slices"

	"github.com/twmb/franz-go/pkg/kerr"
)

// Types of the parts of a quota's entity. Source:
// org.apache.kafka.common.quota.ClientQuotaEntity.
const (
	QuotaUser     = "user"
	QuotaClientID = "client-id"
	QuotaIP       = "ip"
)

// A QuotaEntity identifies the clients to which a quota applies. It maps each type to a name, or to nil for the default
// of all that have no quota of their own.
type QuotaEntity map[string]*string

// key returns a canonical string for the entity, for use as a map key.
func (e QuotaEntity) key() string { return string(mustJSON(e)) } // JSON sorts the types

// A Quota holds the limits of an entity.
type Quota struct {
	Entity QuotaEntity        `json:"entity"`
	Values map[string]float64 `json:"values"`
}

// A quotaKind is the numeric type of a limit.
type quotaKind uint8

const (
	quotaLong quotaKind = 1 + iota
	quotaDouble
	quotaInt
)

// Limits of each type of entity. Source: org.apache.kafka.server.config.QuotaConfig.
var (
	clientQuotas = map[string]quotaKind{
		"producer_byte_rate": quotaLong, "consumer_byte_rate": quotaLong,
		"request_percentage": quotaDouble, "controller_mutation_rate": quotaDouble,
	}
	ipQuotas = map[string]quotaKind{"connection_creation_rate": quotaInt}
)

// A QuotaOp sets a limit, or removes it.
type QuotaOp struct {
	Key   string   `json:"key"`
	Value *float64 `json:"value"` // null removes the limit
}

// A QuotaAlteration changes the limits of one entity.
type QuotaAlteration struct {
	Entity QuotaEntity `json:"entity"`
	Ops    []QuotaOp   `json:"ops"`
}

type quotaChanges struct {
	Alterations  []QuotaAlteration `json:"alterations"`
	ValidateOnly bool              `json:"validateOnly,omitempty"`
}

// setQuotas is the command that changes limits of an entity; null removes one.
type setQuotas struct {
	Entity QuotaEntity         `json:"entity"`
	Values map[string]*float64 `json:"values"`
}

// Quotas returns all client quotas in a deterministic order.
func (i *Image) Quotas() []*Quota {
	var all []*Quota
	for _, key := range slices.Sorted(maps.Keys(i.quotas)) {
		all = append(all, i.quotas[key])
	}
	return all
}

// QuotaVersion returns a number that changes whenever the quotas do.
func (i *Image) QuotaVersion() int64 { return i.quotasSince }

func (i *Image) setQuotas(c setQuotas, dirty map[part]struct{}) {
	key := c.Entity.key()
	next := &Quota{Entity: c.Entity}
	if old, ok := i.quotas[key]; ok {
		next.Values = old.Values
	}
	next.Values = merged(next.Values, c.Values)
	i.quotas[key] = next
	if len(next.Values) == 0 {
		delete(i.quotas, key)
	}
	dirty[part{quotaParts, key}] = struct{}{}
}

// AlterQuotas changes the client quotas of several entities, and returns one error per alteration, which is nil if it
// was accepted. With validateOnly, it only checks them.
//
// Errors: NOT_CONTROLLER; for a single entity, INVALID_REQUEST.
func (m *Metadata) AlterQuotas(ctx context.Context, alterations []QuotaAlteration, validateOnly bool) ([]error, error) {
	out, err := m.change(ctx, change{Quotas: &quotaChanges{alterations, validateOnly}})
	if err != nil {
		return nil, err
	}
	return out.errors(), nil
}

// decideQuotas validates each alteration in req. It returns the commands for the valid ones (none with ValidateOnly),
// and one result per alteration, in order, with the reason for any rejection.
func decideQuotas(img *Image, req quotaChanges) ([]command, []refused) {
	var commands []command
	why, seen := make([]refused, len(req.Alterations)), map[string]bool{}
	for i, a := range req.Alterations {
		key := a.Entity.key()
		err := checkQuotas(a)
		if err == nil && seen[key] {
			err = kafkaError(kerr.InvalidRequest, "Ignoring duplicate entity %s", key)
		}
		seen[key] = true
		if err != nil {
			why[i] = refusedBy(err)
			continue
		}
		if change := quotaDifference(img.quotas[key], a.Ops); len(change) > 0 {
			commands = append(commands, command{SetQuotas: &setQuotas{Entity: a.Entity, Values: change}})
		}
	}
	if req.ValidateOnly {
		commands = nil
	}
	return commands, why
}

// quotaDifference returns the limits that ops would change in before, which may be nil, with their new values. A nil
// value means that the limit is removed.
func quotaDifference(before *Quota, ops []QuotaOp) map[string]*float64 {
	requested := map[string]*float64{}
	for _, op := range ops {
		requested[op.Key] = op.Value
	}
	if before == nil {
		before = &Quota{}
	}
	return difference(before.Values, merged(before.Values, requested))
}

// checkQuotas validates the entity, keys and values of a quota alteration, and rejects duplicate keys. Source:
// org.apache.kafka.controller.ClientQuotaControlManager.
func checkQuotas(a QuotaAlteration) error {
	keys, err := quotaKeys(a.Entity)
	if err != nil {
		return err
	}
	seen := map[string]bool{}
	for _, op := range a.Ops {
		if seen[op.Key] {
			return kafkaError(kerr.InvalidRequest, "Duplicate quota key %s not updating quota for this entity %s", op.Key, a.Entity.key())
		}
		seen[op.Key] = true
		if op.Value == nil {
			continue
		}
		if err := checkQuota(op.Key, *op.Value, keys[op.Key]); err != nil {
			return err
		}
	}
	return nil
}

// quotaKeys validates an entity and returns the names and types of the limits that it may have. Unlike Kafka, it does
// not resolve a host name given as an ip, because a decision must not use the network.
func quotaKeys(e QuotaEntity) (map[string]quotaKind, error) {
	for _, typ := range slices.Sorted(maps.Keys(e)) {
		if typ != QuotaUser && typ != QuotaClientID && typ != QuotaIP {
			return nil, kafkaError(kerr.InvalidRequest, "Unhandled client quota entity type: %s", typ)
		}
		if name := e[typ]; name != nil && *name == "" {
			return nil, kafkaError(kerr.InvalidRequest, "Empty %s not supported", typ)
		}
	}
	ip, hasIP := e[QuotaIP]
	switch {
	case len(e) == 0 || hasIP && len(e) > 1:
		return nil, kafkaError(kerr.InvalidRequest, "Invalid empty client quota entity")
	case hasIP && ip != nil && net.ParseIP(*ip) == nil:
		return nil, kafkaError(kerr.InvalidRequest, "%s is not a valid IP or resolvable host.", *ip)
	case hasIP:
		return ipQuotas, nil
	}
	return clientQuotas, nil
}

// quotaEpsilon is the tolerance for a value that must be a whole number.
const quotaEpsilon = 1e-6

func checkQuota(key string, value float64, kind quotaKind) error {
	switch {
	case kind == 0:
		return kafkaError(kerr.InvalidRequest, "Invalid configuration key %s", key)
	case value <= 0:
		return kafkaError(kerr.InvalidRequest, "Quota %s must be greater than 0", key)
	case kind == quotaLong && value > math.MaxInt64:
		return kafkaError(kerr.InvalidRequest, "Proposed value for %s is too large for a LONG.", key)
	case kind == quotaInt && value > math.MaxInt32:
		return kafkaError(kerr.InvalidRequest, "Proposed value for %s is too large for an INT.", key)
	case kind != quotaDouble && math.Abs(value-math.Floor(value+quotaEpsilon)) > quotaEpsilon:
		return kafkaError(kerr.InvalidRequest, "%s cannot be a fractional value.", key)
	}
	return nil
}
