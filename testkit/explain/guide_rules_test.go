package explain_test

import (
	"context"
	"errors"
	"fmt"
	"io"
	"io/fs"
	"maps"
	"net"
	"os"
	"regexp"
	"slices"
	"strings"
	"sync"
	"syscall"
	"testing"
	"testing/synctest"
	"time"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kgo"

	"github.com/oncelog/oncelog/internal/sleep"
	"github.com/oncelog/oncelog/internal/testing/readtest"
	"github.com/oncelog/oncelog/internal/testing/sweep"
)

// A guideScenario is the situation for which a guide recommends a rule. A shop writes two orders, and a correct service writes their
// receipts. Like those of the guides, it commits both orders at once. The zero value has one broker, and no transactions.
type guideScenario struct {
	cluster   bool          // of three brokers
	node      string        // the id of the single broker, if it is not 1
	client    string        // of the service, if it is not billing
	group     string        // of the service, if it is not billing
	txid      string        // of the service
	midway    bool          // the rule is added while the service has written its receipts, but not committed
	endsAfter time.Duration // the test ends the rule, because clients may not get past it
	fails     string        // a part of the error, if the guide shows a mistake
	needsRun  bool          // it crashes the service, so TestARuleCrashesTheService of brokertest plays it
}

var (
	plain         = []guideScenario{{}}
	inCluster     = []guideScenario{{cluster: true}}
	transactional = []guideScenario{{txid: "billing"}}
)

// guideScenarios has the scenarios of each rule in docs/guides.
var guideScenarios = map[string][]guideScenario{
	"bump-epoch txid=pay-1": {{txid: "pay-1", midway: true}},
	"delay api=ListOffsets for=500ms at=request per=connection": plain,
	"delay api=Produce topic=receipts for=100ms times=all":      plain,
	"drop api=Produce topic=receipts then=hang":                 plain,

	"error api=EndTxn client=oncelog-conformance code=INVALID_TXN_STATE":   {{txid: "billing", client: "oncelog-conformance"}},
	"error api=Heartbeat group=billing code=REBALANCE_IN_PROGRESS":         plain,
	"error api=OffsetCommit group=billing idle=no code=ILLEGAL_GENERATION": plain,
	"error api=OffsetCommit group=billing code=REBALANCE_IN_PROGRESS":      plain,
	"error api=Produce topic=orders code=NOT_LEADER_OR_FOLLOWER":           plain,
	"error api=Produce topic=receipts code=TOPIC_AUTHORIZATION_FAILED":     {{}, {txid: "billing"}},
	"error api=TxnOffsetCommit group=billing code=ILLEGAL_GENERATION":      transactional,

	"error api=OffsetCommit,TxnOffsetCommit group=billing idle=no code=ILLEGAL_GENERATION": {{}, {txid: "billing"}},

	"error api=OffsetCommit group=shipping code=GROUP_AUTHORIZATION_FAILED times=all": {{group: "shipping", fails: "has not committed"}},

	"expire api=EndTxn txid=billing*": {{txid: "billing-1"}},
	"expire txid=pay-1":               {{txid: "pay-1", midway: true}},
	"isolate node=2 for=10s":          inCluster,

	"hold api=Fetch topic=orders for=200ms":       plain,
	"hold-markers api=EndTxn for=200ms times=all": transactional,

	"kill api=EndTxn txid=billing":                       {{cluster: true, txid: "billing"}},
	"kill api=OffsetCommit group=billing idle=no for=2s": plain,
	"kill node=0":                   {{node: "0", endsAfter: 2 * time.Second}},
	"kill node=1 for=2s":            plain,
	"kill topic=orders":             inCluster,
	"kill topic=orders partition=0": inCluster,
	"kill topic=orders for=2s":      {{}, {cluster: true}},

	"lose-response api=EndTxn txid=billing*":           {{txid: "billing-1"}},
	"lose-response api=OffsetCommit group=billing":     plain,
	"lose-response api=Produce topic=orders":           plain,
	"lose-response api=Produce topic=receipts":         plain,
	"lose-response api=Produce topic=reciepts times=1": {{fails: "never happened"}},
	"lose-response api=Produce topic=reciepts":         {{fails: "never happened"}},

	"lose-response api=Produce topic=receipts then=crash": {{needsRun: true}},
}

// rulesIn returns the rules in a text: each fault's name with keys behind it, and the argument of a command that adds a rule.
func rulesIn(text string) (rules []string) {
	names := `(?:` + strings.Join(slices.Collect(maps.Keys(injectedForms)), "|") + `)`
	const key = `(?:\s+'?[a-z]+=(?:"[^"\n]*"|[^\s"'` + "`" + `]+)'?)`
	rule := regexp.MustCompile(`\b(` + names + key + `+)|(?:fault add |[fF]ault\((?:t, )?["'])(` + names + `[a-z-]*` + key + `*)`)
	for _, found := range rule.FindAllStringSubmatch(text, -1) {
		rules = append(rules, strings.Join(strings.Fields(strings.ReplaceAll(found[1]+found[2], "'", "")), " "))
	}
	return rules
}

func TestRulesAreFoundInProseAndCode(t *testing.T) {
	const text = "Use `kill` or `drop api=Produce\nthen=hang`.\n$ oncelog fault add hold-markers 'txid=a*'\n" +
		`kafka.fault('close api=Fetch'); server.Fault(t, "pause")`
	want := []string{"drop api=Produce then=hang", "hold-markers txid=a*", "close api=Fetch", "pause"}
	if got := rulesIn(text); !slices.Equal(got, want) {
		t.Errorf("got %q", got)
	}
}

func TestEachRuleOfTheGuidesHasAScenario(t *testing.T) {
	guides, unused := os.DirFS("../../docs/guides"), maps.Clone(guideScenarios)
	err := fs.WalkDir(guides, ".", func(path string, _ fs.DirEntry, err error) error {
		if err != nil || !strings.HasSuffix(path, ".md") {
			return err
		}
		text, err := fs.ReadFile(guides, path)
		for _, rule := range rulesIn(string(text)) {
			if delete(unused, rule); len(guideScenarios[rule]) == 0 {
				t.Errorf("%s has the rule %q: add it to guideScenarios", path, rule)
			}
		}
		return err
	})
	if err != nil {
		t.Fatal(err)
	}
	for rule := range unused {
		t.Errorf("no guide has the rule %q: remove it from guideScenarios", rule)
	}
}

func TestEachRuleOfTheGuidesHitsAndACorrectServicePasses(t *testing.T) {
	for rule, scenarios := range sweep.Map("lose-response api=OffsetCommit group=billing", guideScenarios) {
		for _, s := range scenarios {
			s.check(t, rule)
		}
	}
	// The guide to Go adds this key in a sentence of its own.
	guideScenario{}.check(t, "error api=Produce topic=orders code=NOT_LEADER_OR_FOLLOWER nth=2")
}

func TestAScenarioFailsWithAnUnsuitableRule(t *testing.T) {
	guideScenario{fails: "never happened"}.check(t, "lose-response api=OffsetCommit group=billing idle=no nth=2")
	guideScenario{fails: "never happened", txid: "billing"}.check(t, "lose-response api=EndTxn txid=billing* nth=2")
}

func TestACorrectServicePassesWithUnknownMemberID(t *testing.T) {
	guideScenario{}.check(t, "error api=OffsetCommit group=billing code=UNKNOWN_MEMBER_ID")
}

func (s guideScenario) check(t *testing.T, rule string) {
	if s.needsRun {
		return
	}
	t.Run(rule, func(t *testing.T) {
		synctest.Test(t, func(t *testing.T) {
			if err := s.play(s.open(t), rule); (err == nil) != (s.fails == "") || !strings.Contains(fmt.Sprint(err), s.fails) {
				t.Errorf("%+v: %v", s, err)
			}
		})
	})
}

func (s guideScenario) open(t *testing.T) *devCluster {
	brokers, properties := 1, map[string]string{}
	if s.cluster {
		brokers = 3
	}
	if s.node != "" {
		properties["node.id"] = s.node
	}
	return openDevCluster(t, brokers, properties, "orders", "receipts")
}

// play returns an error if the rule misses, or if a test with the default timeout of a wait would fail.
func (s guideScenario) play(c *devCluster, rule string) error {
	const waitTimeout = 30 * time.Second
	var ids []string
	add := func(rule string) {
		id := c.addRule(rule)
		if ids = append(ids, id); !strings.Contains(rule, "api=") {
			c.awaitHit(id)
		}
		if s.endsAfter > 0 {
			time.AfterFunc(s.endsAfter, func() { c.faults.Clear() })
		}
	}
	if !s.midway {
		add(rule)
	}
	s.order(c)
	service, written := s.start(c)
	if s.midway {
		<-written
		add(rule)
	}
	for began := time.Now(); service.committed.Load() < 2; time.Sleep(100 * time.Millisecond) {
		if time.Since(began) > waitTimeout {
			return fmt.Errorf("the service has not committed after %v", waitTimeout)
		}
	}
	time.Sleep(10 * time.Second) // for heartbeats, and for work that is repeated
	var problems []error
	for _, id := range ids {
		problems = append(problems, c.faults.Finish(c.Context(), id))
	}
	time.Sleep(10 * time.Second) // for brokers that return
	return errors.Join(append(problems, s.compareReceipts(c))...)
}

func (s guideScenario) order(c *devCluster) {
	shop := c.client(append(c.proxied,
		kgo.ClientID("shop"), kgo.DefaultProduceTopic("orders"), kgo.MetadataMinAge(100*time.Millisecond),
		kgo.Dialer(c.dialerUntil(context.Background())))...)
	ctx, cancel := context.WithTimeout(c.Context(), 2*time.Minute)
	defer cancel()
	_, _, err := shop.ProducerID(ctx) // see atLeastOnce
	c.must(err)
	for _, value := range []string{"a", "b"} {
		c.must(shop.ProduceSync(ctx, kgo.StringRecord(value)).FirstErr())
	}
}

// compareReceipts requires each receipt at least once, and with transactions exactly once.
func (s guideScenario) compareReceipts(c *devCluster) error {
	var got []string
	for _, receipt := range readtest.ToEnd(c, c.client(), kgo.ReadCommitted(), "receipts") {
		got = append(got, string(receipt.Value))
	}
	if slices.Sort(got); s.txid == "" {
		got = slices.Compact(got)
	}
	if !slices.Equal(got, []string{"a", "b"}) {
		return fmt.Errorf("the receipts are %q", got)
	}
	return nil
}

// start starts the service. The channel is closed when that has written its first receipts.
func (s guideScenario) start(c *devCluster) (*billing, <-chan struct{}) {
	written, options := make(chan struct{}), []kgo.Opt{kgo.DefaultProduceTopic("receipts"), kgo.DisableAutoCommit()}
	if s.client != "" {
		options = append(options, kgo.ClientID(s.client))
	}
	if s.group != "" {
		options = append(options, kgo.ConsumerGroup(s.group))
	}
	if s.txid != "" {
		options = append(options, kgo.TransactionalID(s.txid))
	}
	signal := sync.OnceFunc(func() { close(written) })
	return c.startBilling(func(b *billing, ctx context.Context) error {
		connected, disconnect := context.WithCancel(context.Background())
		defer disconnect()
		client, err := kgo.NewClient(append(b.options, kgo.Dialer(c.dialerUntil(connected)))...)
		if err != nil {
			return err
		}
		_, _, err = client.ProducerID(ctx)
		for err == nil {
			err = s.billOnePoll(ctx, b, client, signal)
		}
		if errors.Is(err, kerr.UnknownMemberID) { // most libraries then give up their member id without leaving
			c.Cleanup(client.Close)
			return err
		}
		defer client.Close()
		sleep.For(ctx, 3*time.Second) // until a killed coordinator is back, so that the client can leave its group
		return err
	}, options...), written
}

func (s guideScenario) billOnePoll(ctx context.Context, b *billing, client *kgo.Client, written func()) (err error) {
	fetches := client.PollFetches(ctx)
	if err := fetches.Err(); err != nil || fetches.Empty() {
		return err
	}
	var receipts []*kgo.Record
	var next int64
	for order := range fetches.RecordsAll() {
		receipts, next = append(receipts, kgo.SliceRecord(order.Value)), order.Offset+1
	}
	if s.txid != "" {
		if err := client.BeginTransaction(); err != nil {
			return err
		}
	}
	if err = client.ProduceSync(ctx, receipts...).FirstErr(); err == nil {
		written()
		sleep.For(ctx, time.Second)
		if s.txid == "" {
			err = commitOffset(ctx, client, next)
		} else {
			err = commitInTransaction(ctx, client, s.txid, next)
		}
	}
	if s.txid != "" {
		err = errors.Join(err, client.EndTransaction(ctx, err == nil))
	}
	if err == nil {
		b.committed.Store(next)
	}
	return err
}

// dialerUntil returns a dialer whose connections end with connected. As without a proxy, it cannot connect to a killed broker.
func (c *devCluster) dialerUntil(connected context.Context) func(context.Context, string, string) (net.Conn, error) {
	return func(ctx context.Context, network, address string) (net.Conn, error) {
		if connected.Err() != nil {
			return nil, net.ErrClosed
		}
		probe, err := c.network.Dial(ctx, network, c.upstream[address])
		if err != nil {
			return nil, err
		}
		probe.Close()
		conn, err := c.network.Dial(ctx, network, address)
		if err != nil {
			return nil, err
		}
		context.AfterFunc(connected, func() { conn.Close() })
		return likeTCP{conn}, nil
	}
}

// likeTCP returns the error of a socket for a closed connection, because franz-go does not retry after that of a pipe.
type likeTCP struct{ net.Conn }

func (c likeTCP) Write(b []byte) (int, error) {
	n, err := c.Conn.Write(b)
	if errors.Is(err, io.ErrClosedPipe) {
		err = os.NewSyscallError("write", syscall.EPIPE)
	}
	return n, err
}
