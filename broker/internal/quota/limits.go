// Package quota limits the rates at which clients use a broker, as Kafka's quotas do.
//
// Limits determines which limit applies to a client, and which clients share it. A Meter adds up the usage of all
// clients that share a limit, and computes how long a client must be throttled.
package quota

// Keys of limits. Source: org.apache.kafka.server.config.QuotaConfig.
const (
	ProducerBytes     = "producer_byte_rate"       // bytes of Produce requests per second
	ConsumerBytes     = "consumer_byte_rate"       // bytes of Fetch responses per second
	RequestPercentage = "request_percentage"       // percent of one thread's time
	MutationRate      = "controller_mutation_rate" // partitions created and deleted per second
	ConnectionRate    = "connection_creation_rate" // connections per second
)

// A Client identifies the client whose limit is looked up.
type Client struct {
	User string // the principal's name, without "User:"
	ID   string // the client id
	IP   string
}

// An Entity identifies the clients that a limit is set for. Each part is a name, Default or empty.
type Entity struct{ User, ClientID, IP Part }

// A Part is one part of an Entity: the result of Of, Default, or empty if the entity has no such part.
type Part string

// Default matches every name that has no limit of its own.
const Default Part = "*"

// Of returns the part of a quota entity that matches exactly the given user, client id or IP address.
func Of(name string) Part { return Part("=" + name) }

// Limits holds all limits, by key and entity. It must not be modified once it is in use.
type Limits map[string]map[Entity]float64

// Set sets the quota with the given key, such as producer_byte_rate, to value for the entity of.
func (l Limits) Set(key string, of Entity, value float64) {
	if l[key] == nil {
		l[key] = map[Entity]float64{}
	}
	l[key][of] = value
}

// Find returns the most specific limit with the given key that applies to c, and the entity whose clients share it. A
// default limit applies to each user, client id or address separately. ok is false if no limit applies.
//
// Source: DefaultQuotaCallback.quotaLimit.
func (l Limits) Find(key string, c Client) (limit float64, sharedBy Entity, ok bool) {
	set := l[key]
	if len(set) == 0 {
		return 0, Entity{}, false
	}
	user, id, ip := Of(c.User), Of(c.ID), Of(c.IP)
	order := [...]Entity{
		{User: user, ClientID: id}, {User: user, ClientID: Default}, {User: user},
		{User: Default, ClientID: id}, {User: Default, ClientID: Default}, {User: Default},
		{ClientID: id}, {ClientID: Default},
		{IP: ip}, {IP: Default},
	}
	for _, e := range order {
		if limit, ok = set[e]; !ok {
			continue
		}
		if e.User != "" {
			e.User = user
		}
		if e.ClientID != "" {
			e.ClientID = id
		}
		if e.IP != "" {
			e.IP = ip
		}
		return limit, e, true
	}
	return 0, Entity{}, false
}
