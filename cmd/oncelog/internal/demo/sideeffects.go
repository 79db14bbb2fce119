package demo

import (
	"context"
	"errors"
	"fmt"
	"net/http"
	"sync"

	"github.com/twmb/franz-go/pkg/kgo"
)

var sideEffects = Demo{
	Name:      "side-effects",
	Title:     "An e-mail cannot be undone",
	Question:  "What happens to an e-mail if its transaction is aborted or repeated?",
	Scenarios: []int{55, 61},
	Summary:   "A transaction cannot take back an e-mail: it stays sent after an abort, and is sent again if the work is repeated.",
	Moral: []string{
		"A transaction contains only writes to Kafka. An e-mail that your program sends meanwhile stays sent, even if the transaction is aborted.",
		"With an outbox, the e-mail is a record in the transaction. If the mailer uses read_committed, customers get no " +
			"e-mail for an aborted order (demo isolation names the clients that fail at this).",
		"The program that sends the e-mails can still send one twice. Only the mail service can prevent this, if it remembers a key for each e-mail.",
	},
	Correction: "\"Exactly once from end to end.\" The guarantee ends where the data leaves Kafka.",
	Needs:      Needs{Brokers: 1},
	Code:       []string{"orderAndMail", "mailNow", "mailLater", "chargeThenCommit"},
	About:      transactionState,
	Scenes: []Plan{
		{Name: "the e-mail is sent during the transaction", Effect: "mailed", Doubled: 1, Dirty: 1,
			Code: []string{"orderAndMail", "mailNow"}, Play: playMailNow},
		{Name: "the e-mail is written to an outbox", Effect: "mailed", Doubled: 1,
			About: committedOffset, Play: with(outbox, false)},
		{Name: "an outbox, and a mail service that remembers keys", Effect: "mailed",
			About: committedOffset, Play: with(outbox, true)},
	},
}

// orderAndMail writes an order, calls mail and calls pay, all in one
// transaction. It aborts if a step fails, such as when the card is declined.
func orderAndMail(
	ctx context.Context, client *kgo.Client, order *kgo.Record,
	mail, pay func(order string) error,
) error {
	if err := client.BeginTransaction(); err != nil {
		return err
	}
	err := client.ProduceSync(ctx, order).FirstErr()
	if err == nil {
		err = mail(string(order.Key))
	}
	if err == nil {
		err = pay(string(order.Key))
	}
	if err != nil {
		return errors.Join(err, client.EndTransaction(ctx, kgo.TryAbort))
	}
	return client.EndTransaction(ctx, kgo.TryCommit)
}

// mailNow sends the e-mail for an order immediately, with an HTTP request to
// the mail service. The order is the idempotency key.
func mailNow(
	ctx context.Context, client *http.Client, service, order string,
) error {
	request, err := http.NewRequestWithContext(
		ctx, http.MethodPost, service, nil)
	if err != nil {
		return err
	}
	request.Header.Set("Idempotency-Key", order)
	response, err := client.Do(request)
	if err != nil {
		return err
	}
	if response.StatusCode != http.StatusOK {
		err = fmt.Errorf("mail for %s: %s", order, response.Status)
	}
	return errors.Join(err, response.Body.Close())
}

// mailLater writes the e-mail for an order to the outbox topic, in the open
// transaction. A separate program reads that topic and calls the mail service.
func mailLater(
	ctx context.Context, client *kgo.Client, outbox, order string,
) error {
	mail := &kgo.Record{Topic: outbox, Key: []byte(order)}
	return client.ProduceSync(ctx, mail).FirstErr()
}

// A mailService is an HTTP server that stands in for a service outside Kafka.
type mailService struct {
	http.Server
	address string
	client  *http.Client // reaches it
	serving sync.WaitGroup

	mu   sync.Mutex      // guards the fields below
	keys map[string]bool // the idempotency keys seen; nil if it does not deduplicate
}

func (sc *Scene) mailService(remembers bool) *mailService {
	listener, err := sc.stage.listen("tcp", "127.0.0.1:0")
	sc.must(err)
	m := &mailService{address: "http://" + listener.Addr().String()}
	m.client = &http.Client{Transport: &http.Transport{DialContext: sc.stage.dial, DisableKeepAlives: true}}
	if remembers {
		m.keys = map[string]bool{}
	}
	m.Handler = http.HandlerFunc(func(_ http.ResponseWriter, r *http.Request) {
		m.mu.Lock()
		defer m.mu.Unlock()
		key := r.Header.Get("Idempotency-Key")
		if m.keys[key] {
			sc.Does("mail-service", key, "has already sent the e-mail for %s, and skips it", key)
			return
		}
		if m.keys != nil {
			m.keys[key] = true
		}
		sc.Processed("mail-service", &kgo.Record{Key: []byte(key)}, "sends an e-mail: thank you for %s", key)
	})
	m.serving.Go(func() { _ = m.Serve(listener) }) // until it is closed
	return m
}

func (m *mailService) close() {
	_ = m.Close() // all e-mails are sent
	m.serving.Wait()
}

var errCard = errors.New("the card was declined")

// shop processes three orders in transactions, and calls mail for each attempt. The card of order-2 is declined, and at
// order-3 the shop is killed before it commits, and repeats the order. mailing tells the learner what mail does.
func (sc *Scene) shop(ctx context.Context, mailing string, mail func(c *Client, order string) error) {
	sc.Ask("order-2", "A shop writes each order in a transaction, and %s. The card for order-2 is declined, so the shop aborts. "+
		"At order-3 the shop is killed before it commits, and then repeats the order.", mailing)
	shop := sc.Transactor("shop", "shop")
	for i, outcome := range []error{nil, errCard, errCrash, nil} {
		order := fmt.Sprint("order-", min(i+1, 3))
		mails := func(order string) error { return mail(shop, order) }
		pays := func(string) error {
			if outcome == errCrash {
				shop.Crash(ctx)
			}
			return outcome
		}
		err := orderAndMail(ctx, shop.Client, &kgo.Record{Key: []byte(order)}, mails, pays)
		switch {
		case outcome == nil && err != nil || !errors.Is(err, outcome):
			sc.must(err)
		case outcome == errCard:
			sc.Does(shop.Name, order, "aborts %s: %v", order, errCard)
			sc.Aborted(order)
		case outcome == errCrash:
			shop = sc.Transactor("shop-again", "shop")
		}
	}
}

func playMailNow(ctx context.Context, sc *Scene) {
	service := sc.mailService(false)
	defer service.close()
	mail := func(_ *Client, order string) error { return mailNow(ctx, service.client, service.address, order) }
	sc.shop(ctx, "calls the mail service before the payment", mail)
}

// outbox runs the demo scene in which a mailer sends the e-mails that a shop has committed to an outbox topic. The
// mailer is killed once, between sending an e-mail and committing its offset. If remembers is set, the mail service
// deduplicates by key.
func outbox(ctx context.Context, sc *Scene, remembers bool) {
	topic := sc.NewTopic(ctx, "outbox")
	mail := func(c *Client, order string) error { return mailLater(ctx, c.Client, topic, order) }
	sc.shop(ctx, "its e-mail to an outbox topic in the same transaction", mail)
	sc.Explain("The mailer reads the committed records in the outbox. It is killed after it has sent the e-mail for order-1, before it commits its offset.")
	service := sc.mailService(remembers)
	defer service.close()
	mails := sc.from(topic)
	mails.runInstances(ctx, func(name string, first bool) (*Client, func() error) {
		c := mails.Consumer(name, seeCommitted()...)
		return c, func() error {
			return chargeThenCommit(ctx, c.Client, func(r *kgo.Record) error {
				sc.must(mailNow(ctx, service.client, service.address, string(r.Key)))
				return crashAt(first, r, "order-1")
			})
		}
	})
}
