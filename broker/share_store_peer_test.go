package broker

import (
	"testing"

	"github.com/oncelog/oncelog/broker/share/delivery"
	sharestore "github.com/oncelog/oncelog/broker/share/store"
)

// A share coordinator whose metadata is behind keeps the state of a deleted topic, and makes the sender retry.
func TestShareCoordinatorAwaitsTheDeletionOfATopic(t *testing.T) {
	b, _ := open(t, nil)
	if err := b.EnsureTopic(t.Context(), "orders", 1); err != nil {
		t.Fatal(err)
	}
	orders, _ := b.image().Topic("orders")
	store, key := shareStore{b}, delivery.Key{Group: "workers", Topic: orders.ID}
	if err := store.Initialize(t.Context(), key, 1, 7); err != nil {
		t.Fatal(err)
	}
	before, err := store.Summary(t.Context(), key)
	if err != nil {
		t.Fatal(err)
	}
	remove := sharestore.Request{Kind: sharestore.Delete, Key: key}
	remove.Created = before.Created
	if err := b.serveShareState(t.Context(), shareStateRequest{remove, true}).Error.Err(1); err == nil || isShareRefusal(err) {
		t.Errorf("got %v, want an error that the sender retries", err)
	}
	if after, err := store.Summary(t.Context(), key); err != nil || after.Start != 7 {
		t.Errorf("the state is %+v (%v), want the start offset 7", after, err)
	}
}
