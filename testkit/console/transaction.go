package console

import (
	"context"
	"errors"
	"fmt"
	"math"
	"net/http"
	"slices"

	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kgo"
)

// This file has the page's transaction. It is an orphan if it is open and its producer has ended, because oncelog has restarted
// or a send was given up. Which records an orphan has is not known, so it can only be aborted.

var (
	errOrphan = errors.New("the open transaction cannot continue, because a restart or an unfinished send has ended its producer: " +
		"abort it, and send its records again")
	errTransactionBusy = errors.New("the transaction is still waiting for the response to an earlier request: try again later")
)

// serveEnd handles POST /api/records/commit and /api/records/abort. It ends the transaction that an earlier POST
// /api/records left open.
func (c *clients) serveEnd(w http.ResponseWriter, r *http.Request) {
	end := r.PathValue("end")
	if end != "commit" && end != "abort" {
		fail(w, http.StatusNotFound, "no such address: end a transaction with /api/records/commit or /api/records/abort")
		return
	}
	c.serveSent(w, r, func(ctx context.Context) (Sent, error) { return c.end(ctx, end) })
}

func (c *clients) end(ctx context.Context, end string) (Sent, error) {
	isOrphan, err := c.hasOrphan(ctx)
	switch {
	case err != nil:
		return Sent{}, err
	case isOrphan && end == "commit":
		return Sent{}, errOrphan
	}
	p, err := c.acquire(transactional, "")
	if err != nil {
		return Sent{}, err
	}
	defer p.release()
	if !isOrphan {
		return p.sendInTransaction(ctx, nil, end, false)
	}
	// The coordinator aborts the transaction before it gives the new producer an epoch, as when an application restarts.
	if _, _, err := p.client.ProducerID(ctx); err != nil {
		p.drop()
		return Sent{}, fmt.Errorf("the broker did not abort the transaction: %s", errorText(err, nil))
	}
	return Sent{Records: []SentRecord{}, Transaction: "aborted"}, nil
}

// hasOrphan reports whether the page's transaction is an orphan. If so, the next transactional producer is a new one.
func (c *clients) hasOrphan(ctx context.Context) (bool, error) {
	p, err := c.acquire(transactional, "")
	if err != nil {
		return false, err
	}
	defer p.release()
	if err := p.txnMu.LockContext(ctx); err != nil {
		return false, errTransactionBusy
	}
	defer p.txnMu.Unlock()
	if p.isRunning() {
		return false, nil
	}
	isOpen, err := c.isOpenAtCoordinator(ctx)
	if err != nil {
		return false, fmt.Errorf("whether a transaction is open is not known: %w", err)
	}
	if isOpen {
		p.drop()
	}
	return isOpen, nil
}

// isOpenAtCoordinator asks the coordinator for the page's transaction, until it responds or ctx ends.
func (c *clients) isOpenAtCoordinator(ctx context.Context) (bool, error) {
	patient := []kgo.Opt{kgo.ClientID(ClientID), kgo.RequestRetries(math.MaxInt32), kgo.RetryTimeout(deliveryTime)}
	client, err := kgo.NewClient(slices.Concat(quickOptions(), patient, c.direct)...)
	if err != nil {
		return false, err
	}
	defer client.Close()
	described, err := kadm.NewClient(client).DescribeTransactions(ctx, transactionID)
	if err != nil {
		return false, err
	}
	own := described[transactionID]
	if errors.Is(own.Err, kerr.TransactionalIDNotFound) {
		return false, nil
	}
	return own.State == "Ongoing", own.Err
}

// sendInTransaction produces records in the producer's open transaction, which it begins if necessary. end is "commit",
// "abort", or "open" to leave the transaction open. If a record failed, it always aborts. If mustBegin is set and a transaction is
// open, it sends nothing, and reports that the producer is outdated.
func (p *producer) sendInTransaction(ctx context.Context, records []*kgo.Record, end string, mustBegin bool) (sent Sent, err error) {
	if err := p.txnMu.LockContext(ctx); err != nil {
		return Sent{}, errTransactionBusy
	}
	defer p.txnMu.Unlock()
	begins := !p.open
	if mustBegin && !begins {
		return Sent{outdated: true}, nil
	}
	if begins {
		if len(records) == 0 {
			return Sent{}, fmt.Errorf("the console has no open transaction to %s: it may have timed out", end)
		}
		if err := p.client.BeginTransaction(); err != nil {
			p.drop()
			return Sent{}, fmt.Errorf("the transaction could not begin: %w; send again to start another", err)
		}
		p.open = true
	}
	sent.Transaction = "open"
	sent.Records, sent.outdated = p.send(ctx, records)
	sent.outdated = sent.outdated && begins // otherwise a new producer would lose the transaction's earlier records
	if slices.ContainsFunc(sent.Records, func(r SentRecord) bool { return r.Error != "" }) {
		end = "abort" // a partial transaction must not commit
	}
	if end == "open" {
		return sent, nil
	}
	p.open = false
	if err := p.client.EndTransaction(ctx, kgo.TransactionEndTry(end == "commit")); err != nil {
		p.drop() // the next producer gets a new epoch, which aborts this transaction
		sent.Transaction = ""
		isExplained := slices.ContainsFunc(sent.Records, func(r SentRecord) bool { return r.isFenced })
		if !isExplained {
			sent.Error = fmt.Sprintf("the broker did not %s the transaction: %s", end, errorText(err, nil))
		}
		return sent, nil
	}
	sent.Transaction = map[string]string{"commit": "committed", "abort": "aborted"}[end]
	return sent, nil
}
