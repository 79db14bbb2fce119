package shop

import (
	"encoding/binary"
	"fmt"
	"time"

	"github.com/twmb/franz-go/pkg/kgo"
)

const (
	payments = "shop.payments"
	emails   = "emails"

	doubled, dead = 41742, 41750 // the numbers of Doubled and Dead
	perOrder      = 10           // records
)

// others are the topics of the rest of the company.
var others = []string{
	"audit-log", "cart.events", "catalog.images", "catalog.prices", "catalog.products", "clicks", "coupons", "fraud.alerts",
	"fraud.scores", "inventory", "invoices", "logins", "loyalty.points", "metrics", "newsletter", "page-views", "push",
	"ratings", "refunds", "returns", "search.queries", "sessions", "sms", "support.tickets",
}

const customerSchema = `{"type":"record","name":"Customer","namespace":"shop","fields":[` +
	`{"name":"id","type":"long"},{"name":"name","type":"string"},{"name":"city","type":"string"}]}`

var (
	names    = []string{"Ada Okafor", "Björn Lind", "Chen Wei", "Dana Cohen", "Elif Kaya", "Femi Adeyemi", "Grace Park"}
	cities   = []string{"Lisbon", "Nairobi", "Osaka", "Quito", "Tallinn"}
	products = []string{"kettle", "lamp", "mug", "notebook", "pen", "umbrella"}
)

// An order derives all its records from its number.
type order struct {
	number int
	at     time.Time
}

func (o order) id() string       { return fmt.Sprintf("order-%d", o.number) }
func (o order) customer() string { return fmt.Sprintf("c-%d", o.number*7%997) }
func (o order) total() string    { return fmt.Sprintf("%d.%02d", 5+o.number*13%190, o.number*31%100) }

// record returns a record for topic with the formatted value, a trace-id header, and a timestamp that is after
// milliseconds later than the order.
func (o order) record(after time.Duration, topic, key, format string, args ...any) *kgo.Record {
	return &kgo.Record{
		Topic: topic, Key: []byte(key), Value: fmt.Appendf(nil, format, args...), Timestamp: o.at.Add(after * time.Millisecond),
		Headers: []kgo.RecordHeader{{Key: "trace-id", Value: fmt.Appendf(nil, "%08x", uint32(o.number)*2654435761)}},
	}
}

func (o order) placed() *kgo.Record {
	return o.record(0, Orders, o.id(), `{"id":%q,"customer":%q,"total":%s,"items":[{"product":%q,"count":%d}],"cart":%d}`,
		o.id(), o.customer(), o.total(), products[o.number%len(products)], 1+o.number%3, 9007199254740993+int64(o.number)*2)
}

func (o order) shipped() *kgo.Record {
	return o.record(310, Shipments, o.id(), `{"carrier":"post","to":%q}`, cities[o.number%len(cities)])
}

// effects returns the sample records that a shop order causes in other topics: a payment, an email, a customer profile,
// filler events and, for one order in 500, a dead letter.
func (o order) effects(schemaID uint32) []*kgo.Record {
	all := []*kgo.Record{
		o.record(27, payments, o.id(), `{"charged":%s,"card":"…4242"}`, o.total()),
		o.record(450, emails, o.customer(), `{"template":"receipt","order":%q}`, o.id()),
		o.profile(schemaID),
	}
	for i := range perOrder - len(all) - 2 {
		n := o.number*5 + i
		all = append(all, o.record(500, others[n%len(others)], fmt.Sprintf("s-%d", n%4999),
			`{"event":%d,"customer":%q,"product":%q}`, n, o.customer(), products[n%len(products)]))
	}
	if o.number%500 == dead%500 {
		letter := o.placed()
		letter.Topic, letter.Timestamp = DeadLetters, o.at.Add(600*time.Millisecond)
		letter.Headers = append(letter.Headers,
			kgo.RecordHeader{Key: "kafka_dlt-original-topic", Value: []byte(Orders)},
			kgo.RecordHeader{Key: "kafka_dlt-exception-message", Value: []byte("the payment service did not answer")})
		all = append(all, letter)
	}
	return all
}

// profile returns the order's customer record in Avro with Confluent's header, or a tombstone for every hundredth order.
func (o order) profile(schemaID uint32) *kgo.Record {
	r := o.record(5, Customers, o.customer(), "")
	if o.number%100 == 0 {
		r.Value = nil
		return r
	}
	id := o.number * 7 % 997
	r.Value = binary.AppendVarint(binary.BigEndian.AppendUint32([]byte{0}, schemaID), int64(id))
	for _, text := range []string{names[id/7%len(names)], cities[o.number%len(cities)]} {
		r.Value = append(binary.AppendVarint(r.Value, int64(len(text))), text...)
	}
	return r
}
