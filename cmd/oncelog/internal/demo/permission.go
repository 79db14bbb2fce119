package demo

import (
	"context"
	"errors"
	"slices"
	"time"

	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kgo"
)

var permission = Demo{
	Name:      "permission",
	Title:     "A permission that disappears in a transaction",
	Question:  "What becomes of an open transaction if its producer may write no more?",
	Scenarios: []int{63},
	Summary: "Without permission for a topic, a producer can still abort its transaction; without permission for " +
		"its transactional.id, it cannot end it.",
	Moral: []string{
		"The broker checks permissions at each request. What it stored before stays in the transaction, until somebody ends it.",
		"Without the permission for the topic, a producer gets TOPIC_AUTHORIZATION_FAILED. It can still abort, and must.",
		"Without the permission for its transactional.id, it can neither commit nor abort. read_committed consumers wait until " +
			"transaction.timeout.ms has passed.",
	},
	Needs: Needs{Brokers: 1, Users: []string{"shop"}},
	Code:  []string{"patient", "abortIfRefused"},
	About: lastStableOffset | transactionState,
	Scenes: []Plan{
		{Name: "the permission for the topic", Effect: "shipped", Play: playTopicForbidden},
		{Name: "the permission for the transactional.id", Effect: "shipped", Play: playIDForbidden},
	},
}

// abortIfRefused writes one more order in the open transaction. If the broker
// rejects it, it aborts the transaction and returns the error.
func abortIfRefused(
	ctx context.Context, client *kgo.Client, order string,
) error {
	err := client.ProduceSync(ctx, &kgo.Record{Key: []byte(order)}).FirstErr()
	if err != nil {
		return errors.Join(err, client.EndTransaction(ctx, kgo.TryAbort))
	}
	return nil
}

// mayWrite returns the ACLs that allow user to write to sc.Topic and to use the transactional id.
func (sc *Scene) mayWrite(user, id string) (topic, transactionalID *kadm.ACLBuilder) {
	write := func() *kadm.ACLBuilder {
		return kadm.NewACLs().Allow("User:" + user).AllowHosts().Operations(kadm.OpWrite).ResourcePatternType(kadm.ACLPatternLiteral)
	}
	return write().Topics(sc.Topic), write().TransactionalIDs(id)
}

func (sc *Scene) grant(ctx context.Context, permissions ...*kadm.ACLBuilder) {
	for _, p := range permissions {
		created, err := kadm.NewClient(sc.stage.plain).CreateACLs(ctx, p)
		for _, one := range created {
			err = errors.Join(err, one.Err)
		}
		sc.must(err)
	}
}

func (sc *Scene) revoke(ctx context.Context, user, what string, permission *kadm.ACLBuilder) {
	deleted, err := kadm.NewClient(sc.stage.plain).DeleteACLs(ctx, permission)
	for _, one := range deleted {
		err = errors.Join(err, one.Err)
	}
	sc.must(err)
	sc.Breaks("admin", "takes away the permission of %s to write to the %s", user, what)
}

// beginTransaction grants the user shop its permissions, and writes order-1 as that user in a transaction that stays
// open. It returns the producer and its ACLs for the topic and the transactional id.
func (sc *Scene) beginTransaction(ctx context.Context, timeout time.Duration) (shop *Client, topic, id *kadm.ACLBuilder) {
	topic, id = sc.mayWrite("shop", sc.Group)
	sc.grant(ctx, topic, id)
	shop = sc.Producer("shop", patient(sc.Group, timeout)...)
	sc.must(shop.BeginTransaction())
	shop.send(ctx, &kgo.Record{Key: []byte("order-1")})
	return shop, topic, id
}

func playTopicForbidden(ctx context.Context, sc *Scene) {
	sc.Ask("order-1", "The shop writes order-1 in a transaction. Then an administrator takes away its permission for the topic, and order-2 is refused. Later, the shop gets the permission back, and repeats both orders.")
	shop, topic, _ := sc.beginTransaction(ctx, explainingTime)
	sc.revoke(ctx, "shop", "topic", topic)
	err := abortIfRefused(ctx, shop.Client, "order-2")
	sc.Check(errors.Is(err, kerr.TopicAuthorizationFailed), "order-2 gets %v, want TOPIC_AUTHORIZATION_FAILED", err)
	sc.Does(shop.Name, "", "aborts its transaction")
	sc.grant(ctx, topic)
	sc.Does("admin", "", "gives the permission back")
	sc.must(write(ctx, shop.Client, kgo.TryCommit, "order-1", "order-2"))
	sc.Collect(ctx, "warehouse", sc.Topic, "ships %s")
}

func playIDForbidden(ctx context.Context, sc *Scene) {
	const timeout = 2 * time.Second
	sc.Ask("order-1", "Again, order-1 is in an open transaction. This time, the shop loses the permission for its transactional.id. After that, another shop commits order-2. The transaction times out after %v.", timeout)
	shop, _, id := sc.beginTransaction(ctx, timeout)
	since := time.Now()
	sc.revoke(ctx, "shop", "transactional.id", id)
	for _, end := range []kgo.TransactionEndTry{kgo.TryCommit, kgo.TryAbort} {
		what := map[kgo.TransactionEndTry]string{kgo.TryCommit: "commit", kgo.TryAbort: "abort"}[end]
		err := shop.EndTransaction(ctx, end)
		sc.Check(errors.Is(err, kerr.TransactionalIDAuthorizationFailed),
			"the %s gets %v, want TRANSACTIONAL_ID_AUTHORIZATION_FAILED", what, err)
		sc.Does(shop.Name, "", "cannot %s its transaction: %v", what, err)
	}
	other := sc.Transactor("other-shop", "other")
	sc.must(write(ctx, other.Client, kgo.TryCommit, "order-2"))
	warehouse := sc.Reader("warehouse", seeCommitted()...)
	seen := warehouse.Take(ctx, 1)
	sc.Aborted("order-1")
	sc.Mark(markDelayed, seen...)
	sc.Does(warehouse.Name, "", "had to wait %v for order-2", time.Since(since).Round(time.Millisecond))
	sc.Check(slices.Equal(seen, []string{"order-2"}), "the warehouse sees %v, want order-2", seen)
	sc.EndsBadly("1 blocked until the timeout", "order-2 was committed, but had to wait until order-1 was aborted")
}
