package proxy

import (
	"context"
	"errors"
	"fmt"
	"net"
	"strconv"
	"time"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/oncelog/oncelog/broker/fault"
	"github.com/oncelog/oncelog/internal/sleep"
	"github.com/oncelog/oncelog/protocol"
)

// An Inside injects the faults that need access to the internals of the brokers behind a proxy.
type Inside interface {
	// Check returns an error if the rule cannot be carried out.
	Check(rule fault.Rule) error
	// Do carries out the rule and returns a description of the outcome. event is the request that the rule has hit or, for
	// an immediate rule, the target that the rule names. end ends a lasting fault and describes the result; it is nil if
	// the fault does not last. It is not called when the proxy closes.
	Do(ctx context.Context, rule fault.Rule, event fault.Event) (outcome string, end End, err error)
}

// An End ends a lasting fault that an Inside has started.
type End func(ctx context.Context) (outcome string, err error)

// Check returns an error if a proxy with this configuration cannot carry out the rule r.
func (c *Config) Check(r fault.Rule) error {
	switch {
	case r.OfRegistry() && !c.Registry:
		return errors.New("there is no schema registry here: start one with oncelog dev --faults --schema-registry")
	case !r.Act.Inside():
		return nil
	case c.Inside == nil:
		return fmt.Errorf("%s happens inside of a broker, which a proxy cannot reach: only oncelog dev --faults can do it", r.Act)
	}
	return c.Inside.Check(r)
}

// runImmediateRules carries out the fault rules that need no request to trigger them, until the proxy closes. Each runs
// in its own goroutine, since some take a while.
func (p *Proxy) runImmediateRules() {
	for {
		hit, err := p.faults.AtOnce(p.ctx)
		if err != nil {
			return // the proxy closes
		}
		p.wg.Go(func() { p.applyBrokerFault(p.ctx, hit, nil) })
	}
}

// applyBrokerFault injects the hit's fault into brokers or transactions, and records the outcome. For a lasting fault,
// it starts a goroutine that ends it. surveyed is the hit's broker if the caller has called survey, and otherwise nil.
func (p *Proxy) applyBrokerFault(ctx context.Context, hit *fault.Hit, surveyed *victim) {
	outcome, end, err := "", End(nil), p.config.Check(hit.Rule)
	switch {
	case err != nil:
	case hit.Act == fault.BumpEpoch:
		outcome, err = p.bumpEpoch(ctx, hit.Event.TransactionalID)
	case p.causesBrokerWait(hit.Rule):
		outcome, end, err = p.breakWithWait(ctx, hit, surveyed)
	default:
		outcome, end, err = p.config.Inside.Do(ctx, hit.Rule, hit.Event)
	}
	switch {
	case errors.Is(err, errNoProducer):
		hit.Miss(outcome + "; " + err.Error())
	case err != nil:
		p.logger.Warn("could not inject a fault", "rule", hit.RuleID, "act", hit.Act, "error", err)
		hit.Fail(err)
	case end == nil:
		hit.Done(outcome)
	default:
		hit.Begin(outcome)
		p.wg.Go(func() { p.endBrokerFault(hit, end) })
	}
}

// endBrokerFault waits until the lasting fault of hit is due to end, calls end, and records the result. That may take
// long: a broker that was killed waits for a majority of the others.
func (p *Proxy) endBrokerFault(hit *fault.Hit, end End) {
	if hit.Last(p.ctx) != nil {
		return
	}
	how, err := end(p.ctx)
	if p.ctx.Err() != nil {
		return
	}
	if err != nil {
		p.logger.Error("could not end a fault", "rule", hit.RuleID, "act", hit.Act, "error", err)
		how = fmt.Sprint("not ended: ", err)
	}
	hit.Over(how)
}

// errNoProducer accompanies the outcome of bumpEpoch if the transactional id was new.
var errNoProducer = errors.New("no producer had this transactional id, so none was fenced")

// bumpEpoch fences the producer of txid by sending InitProducerID to its coordinator, as a new producer would, and
// returns a description of the outcome. It works with any broker.
func (p *Proxy) bumpEpoch(ctx context.Context, txid string) (string, error) {
	if txid == "" {
		return "", errors.New("the request names no transactional id")
	}
	ctx, cancel := context.WithTimeout(ctx, bumpTime)
	defer cancel()
	initialise := kmsg.NewPtrInitProducerIDRequest()
	initialise.Version, initialise.TransactionalID, initialise.TransactionTimeoutMillis = 3, &txid, int32(time.Minute.Milliseconds())
	for {
		coordinator, err := p.findCoordinator(ctx, transactionCoordinator, txid)
		var given *kmsg.InitProducerIDResponse
		if err == nil {
			given, err = send[*kmsg.InitProducerIDResponse](ctx, p, coordinator, initialise)
		}
		if err == nil {
			err = kerr.ErrorForCode(given.ErrorCode)
		}
		if err == nil {
			if given.ProducerEpoch == 0 {
				err = errNoProducer
			}
			return fmt.Sprintf("a newer producer of %s has producer id %d and epoch %d", txid, given.ProducerID, given.ProducerEpoch), err
		}
		if !kerr.IsRetriable(err) && !errors.Is(err, kerr.ConcurrentTransactions) || !sleep.For(ctx, bumpPause) {
			return "", fmt.Errorf("the broker rejected a new producer for %s: %w", txid, err)
		}
	}
}

const (
	// bumpTime limits the retries of bumpEpoch, during which an open transaction is aborted.
	bumpTime  = 30 * time.Second
	bumpPause = 20 * time.Millisecond
)

// The types of coordinators in a FindCoordinator request.
const groupCoordinator, transactionCoordinator = 0, 1

// findCoordinator returns the address of the coordinator of a group or a transactional id.
func (p *Proxy) findCoordinator(ctx context.Context, kind int8, key string) (address string, err error) {
	find := &kmsg.FindCoordinatorRequest{Version: 3, CoordinatorKey: key, CoordinatorType: kind}
	at, err := send[*kmsg.FindCoordinatorResponse](ctx, p, "", find)
	if err != nil {
		return "", err
	}
	return net.JoinHostPort(at.Host, strconv.Itoa(int(at.Port))), kerr.ErrorForCode(at.ErrorCode)
}

// send sends the proxy's own request on a new connection to the broker at address, or to any broker if address is "",
// and returns the response.
func send[R kmsg.Response](ctx context.Context, p *Proxy, address string, message kmsg.Request) (response R, err error) {
	var c net.Conn
	if address == "" {
		c, _, err = p.dialBroker(ctx, -1)
	} else {
		c, err = p.config.Dial(ctx, "tcp", address)
	}
	if err != nil {
		return response, err
	}
	defer p.untrackConn(c)
	defer context.AfterFunc(ctx, func() { _ = c.Close() })() // which ends the wait
	if err := p.trackConn(c); err != nil {
		return response, err
	}
	up := newSide(c)
	if err = p.logIn(ctx, up); err == nil {
		response, err = request[R](p, up, message)
	}
	if err != nil {
		return response, fmt.Errorf("%s at %s: %w", kmsg.NameForKey(message.Key()), c.RemoteAddr(), err)
	}
	return response, nil
}

// roundTrip writes the request frame, which includes its length prefix, to up, and reads and decodes the response.
func (p *Proxy) roundTrip(up *side, r protocol.Request, frame []byte) (kmsg.Response, error) {
	if _, err := up.Write(frame); err != nil {
		return nil, err
	}
	up.within = true // applies the read timeout, in case the broker never responds
	size, _, err := up.beginFrame(minResponse, p.config.MaxFrame)
	if err != nil {
		return nil, fmt.Errorf("no response: %w", noEOF(err))
	}
	response, err := p.readResponse(p.ctx, up, size)
	if err != nil {
		return nil, err
	}
	defer p.responses.release(size)
	return decodeResponse(r, response)
}
