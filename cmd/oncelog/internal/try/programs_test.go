package try

import (
	"context"
	"errors"
	"flag"
	"fmt"
	"log/slog"
	"net"
	"os"
	"os/exec"
	"os/signal"
	"strings"
	"syscall"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/oncelog/oncelog/cmd/oncelog/internal/try/config"
	"github.com/oncelog/oncelog/cmd/oncelog/internal/try/verdict"
)

// asProgram is the argument that makes the test binary run one of the programs below, which imitate users' programs.
const asProgram = "as-program"

func TestMain(m *testing.M) {
	if len(os.Args) < 3 || os.Args[1] != asProgram {
		flag.Parse()
		if err := flag.Set("test.parallel", "8"); err != nil { // the programs mostly wait
			panic(err)
		}
		os.Exit(m.Run())
	}
	if err := programs[os.Args[2]](context.Background()); err != nil {
		slog.Error("the program fails", "error", err)
		os.Exit(1)
	}
}

var programs = map[string]func(context.Context) error{
	"after": after, "slower": slower, "before": commitBeforeWork, "transaction": transaction, "async": autoCommitAsync,
	"endless": endless, "fails": fails, "elsewhere": elsewhere, "deaf": deaf, "parent": parent, "idle": idle, "random": random,
	"oncelog": oncelog, "latest": latest, "counts in memory": countsInMemory,
	"producer": producer, "careless": careless, "printer": printer, "ledger": ledger,
	"secure": secure, "racing": racing, "textbook": textbook,
	"server": server, "once": once, "hasty": hasty,
	"sharer": sharer, "hasty sharer": hastySharer, "sharing printer": sharingPrinter, "rejecter": rejecter,
	"chatty": chatty, "chatty printer": chattyPrinter, "strict": strict, "refused": refused, "forgetful": forgetful, "blind": blind,
	"own topic": ownTopic, "deserter": deserter, "standby": standby, "without group": withoutGroup, "two groups": twoGroups,
	"backs off": backsOff, "unlucky": unlucky, "keeps totals": keepsTotals,
	"exits at errors": exitsAtErrors, "retries once": retriesOnce, "samples large": samplesLarge, "stamps large": stampsLarge,
	"ignores pending": ownTransactions(6), "awaits pending": ownTransactions(7),
	"filters pending": filtersPending, "fails to return": failsToReturn, "floods": floods, "skips large": skipsLarge, "drops once": dropsOnce,
	"hangs amid a backlog": hangsAmidBacklog, "repeats at errors": repeatsAtErrors,
}

func client(opts ...kgo.Opt) (*kgo.Client, error) { return kgo.NewClient(withBrokers(opts)...) }

func withBrokers(opts []kgo.Opt) []kgo.Opt {
	return append([]kgo.Opt{
		kgo.SeedBrokers(strings.Split(os.Getenv("KAFKA_BOOTSTRAP_SERVERS"), ",")...),
		kgo.ConsumerGroup("payments"), kgo.ConsumeTopics("orders"), kgo.ConsumeResetOffset(kgo.NewOffset().AtStart()),
	}, opts...)
}

func receipt(order *kgo.Record) *kgo.Record {
	return &kgo.Record{Topic: "receipts", Key: order.Key, Value: fmt.Appendf(nil, "paid %s", order.Key)}
}

func after(ctx context.Context) error { return commitAfterWork(ctx) }

// latest is a test program that writes a receipt for each order and then commits. Without a committed offset, it starts
// at the end of the topic, as other clients do by default.
func latest(ctx context.Context) error {
	return commitAfterWork(ctx, kgo.ConsumeResetOffset(kgo.NewOffset().AtEnd()))
}

// ownTopic is a test program that creates its output topic with more partitions than oncelog would, and writes a
// receipt for each order to the last one.
func ownTopic(ctx context.Context) error {
	c, err := kgo.NewClient(withBrokers(nil)[0])
	if err != nil {
		return err
	}
	defer c.Close()
	if _, err := kadm.NewClient(c).CreateTopic(ctx, 3, -1, nil, "receipts"); err != nil && !errors.Is(err, kerr.TopicAlreadyExists) {
		return err
	}
	third := kgo.BasicConsistentPartitioner(func(string) func(*kgo.Record, int) int {
		return func(*kgo.Record, int) int { return 2 }
	})
	return commitAfterWork(ctx, kgo.RecordPartitioner(third))
}

// slower is a test program that writes a receipt for each order and then commits. After a restart it is slow on its
// first record, as on a busy machine.
func slower(ctx context.Context) error {
	if err := os.Mkdir("started", 0o700); err != nil {
		slowly = 1500 * time.Millisecond
	}
	return commitAfterWork(ctx)
}

// slowly is the processing time of the next record.
var slowly time.Duration

func commitAfterWork(ctx context.Context, opts ...kgo.Opt) error {
	c, err := client(append(opts, kgo.DisableAutoCommit())...)
	if err != nil {
		return err
	}
	for {
		for _, order := range c.PollFetches(ctx).Records() {
			time.Sleep(slowly)
			slowly = 0
			if err := c.ProduceSync(ctx, receipt(order)).FirstErr(); err != nil {
				return err
			}
		}
		if err := c.CommitUncommittedOffsets(ctx); err != nil {
			return err
		}
	}
}

// racing is a test program that commits each order's offset concurrently with writing its receipt. Only the first
// receipt is written before the commit.
func racing(ctx context.Context) error {
	c, err := client(kgo.DisableAutoCommit())
	if err != nil {
		return err
	}
	for first := true; ; first = false {
		for _, order := range c.PollRecords(ctx, 1).Records() {
			written := make(chan error, 1)
			write := func() { written <- c.ProduceSync(ctx, receipt(order)).FirstErr() }
			if first {
				write()
			} else {
				go write()
			}
			if err := errors.Join(c.CommitRecords(ctx, order), <-written); err != nil {
				return err
			}
		}
	}
}

// textbook is a test program that writes a receipt for each order, and commits after each poll, even if the poll was empty.
func textbook(ctx context.Context) error {
	c, err := client(kgo.DisableAutoCommit())
	if err != nil {
		return err
	}
	for {
		soon, cancel := context.WithTimeout(ctx, 100*time.Millisecond)
		orders := c.PollFetches(soon).Records()
		cancel()
		for _, order := range orders {
			if err := c.ProduceSync(ctx, receipt(order)).FirstErr(); err != nil {
				return err
			}
		}
		done := c.UncommittedOffsets()
		if len(done) == 0 {
			done = c.CommittedOffsets()
		}
		c.CommitOffsetsSync(ctx, done, nil)
	}
}

// sharerClient returns a client that consumes orders in a share group.
func sharerClient() (*kgo.Client, error) {
	return kgo.NewClient(kgo.SeedBrokers(strings.Split(os.Getenv("KAFKA_BOOTSTRAP_SERVERS"), ",")...),
		kgo.ShareGroup("payments"), kgo.ConsumeTopics("orders"), kgo.FetchMaxWait(500*time.Millisecond))
}

// sharer is a test program that consumes orders in a share group, and acknowledges each when its receipt is stored.
func sharer(ctx context.Context) error {
	c, err := sharerClient()
	if err != nil {
		return err
	}
	for {
		for _, order := range c.PollFetches(ctx).Records() {
			if err := c.ProduceSync(ctx, receipt(order)).FirstErr(); err != nil {
				return err
			}
			order.Ack(kgo.AckAccept)
		}
	}
}

// hastySharer is a test program that consumes orders in a share group, and acknowledges them before it writes their receipts.
func hastySharer(ctx context.Context) error {
	c, err := sharerClient()
	if err != nil {
		return err
	}
	for {
		orders := c.PollFetches(ctx).Records()
		for _, order := range orders {
			order.Ack(kgo.AckAccept)
		}
		if err := c.FlushAcks(ctx); err != nil {
			return err
		}
		for _, order := range orders {
			if err := c.ProduceSync(ctx, receipt(order)).FirstErr(); err != nil {
				return err
			}
		}
	}
}

// sharingPrinter prints each order that it gets from a share group, and polls again.
func sharingPrinter(ctx context.Context) error {
	c, err := sharerClient()
	if err != nil {
		return err
	}
	for {
		for _, order := range c.PollFetches(ctx).Records() {
			fmt.Println("shipped", string(order.Key))
		}
	}
}

func commitBeforeWork(ctx context.Context) error {
	c, err := client(kgo.DisableAutoCommit())
	if err != nil {
		return err
	}
	for {
		orders := c.PollFetches(ctx).Records()
		if err := c.CommitRecords(ctx, orders...); err != nil {
			return err
		}
		for _, order := range orders {
			if err := c.ProduceSync(ctx, receipt(order)).FirstErr(); err != nil {
				return err
			}
		}
	}
}

func transaction(ctx context.Context) error {
	return transactWith(ctx, kgo.TransactionalID("payments-1"))
}

func transactWith(ctx context.Context, opts ...kgo.Opt) error {
	return transactSome(ctx, func(*kgo.Record) bool { return true }, opts...)
}

// transactSome is like transactWith, but writes receipts only for the orders that keeps accepts.
func transactSome(ctx context.Context, keeps func(*kgo.Record) bool, opts ...kgo.Opt) error {
	s, err := kgo.NewGroupTransactSession(withBrokers(append(opts, kgo.FetchIsolationLevel(kgo.ReadCommitted())))...)
	if err != nil {
		return err
	}
	for {
		orders := s.PollFetches(ctx).Records()
		if len(orders) == 0 {
			continue
		}
		if err := s.Begin(); err != nil {
			return err
		}
		results := kgo.AbortingFirstErrPromise(s.Client())
		for _, order := range orders {
			if keeps(order) {
				s.Produce(ctx, receipt(order), results.Promise())
			}
		}
		if _, err := s.End(ctx, results.Err() == nil); err != nil {
			return err
		}
	}
}

func autoCommitAsync(ctx context.Context) error {
	c, err := client()
	if err != nil {
		return err
	}
	for {
		for _, order := range c.PollFetches(ctx).Records() {
			go func() {
				time.Sleep(10 * time.Millisecond) // the work
				if err := c.ProduceSync(ctx, receipt(order)).FirstErr(); err != nil {
					slog.Error("no receipt", "order", string(order.Key), "error", err)
				}
			}()
		}
	}
}

// endless is a test program that never stops producing records.
func endless(ctx context.Context) error {
	c, err := client()
	if err != nil {
		return err
	}
	for n := 0; ; n++ {
		if err := c.ProduceSync(ctx, &kgo.Record{Topic: "receipts", Key: fmt.Append(nil, n)}).FirstErr(); err != nil {
			return err
		}
		soon, cancel := context.WithTimeout(ctx, 10*time.Millisecond)
		c.PollRecords(soon, 1)
		cancel()
	}
}

func fails(context.Context) error { return errors.New("DATABASE_URL is not set") }

// elsewhere waits forever without connecting, like a program that is configured for another broker.
func elsewhere(ctx context.Context) error {
	l, err := net.Listen("tcp", "127.0.0.1:0")
	if err != nil {
		return err
	}
	defer l.Close()
	_, err = l.Accept()
	return err
}

// deaf is a test program that ignores SIGTERM, prints its process id, and writes a receipt for each order.
func deaf(ctx context.Context) error {
	signal.Ignore(syscall.SIGTERM)
	fmt.Printf("process %d\n", os.Getpid())
	return commitAfterWork(ctx)
}

// parent is a test program that starts a child process, prints both process ids, and writes a receipt for each order.
// The child outlives it unless it is killed too.
func parent(ctx context.Context) error {
	child := exec.Command(os.Args[0], asProgram, "idle")
	if err := child.Start(); err != nil {
		return err
	}
	fmt.Printf("process %d\nprocess %d\n", os.Getpid(), child.Process.Pid)
	return commitAfterWork(ctx)
}

func idle(context.Context) error {
	time.Sleep(time.Hour)
	return nil
}

// random is a test program that writes receipts for a different subset of the orders in each run.
func random(ctx context.Context) error {
	c, err := client(kgo.DisableAutoCommit())
	if err != nil {
		return err
	}
	for {
		for _, order := range c.PollFetches(ctx).Records() {
			if time.Now().UnixNano()/1000%2 == 0 {
				if err := c.ProduceSync(ctx, receipt(order)).FirstErr(); err != nil {
					return err
				}
			}
		}
		if err := c.CommitUncommittedOffsets(ctx); err != nil {
			return err
		}
	}
}

// oncelog is a test program that acts as oncelog try on the test program "parent", with os.Args[3] as the store, until
// it is killed.
func oncelog(ctx context.Context) error {
	_, err := Do(ctx, Options{Store: verdict.Store{Dir: os.Args[3]}, Settings: config.Settings{
		Program: []string{os.Args[0], asProgram, "parent"}, Inputs: []string{"orders"}, Partitions: 1, Brokers: 1, Quiet: time.Hour,
		Timeout: 2 * time.Hour, Budget: time.Hour,
	}})
	return err
}

// producer writes ten orders and exits.
func producer(ctx context.Context) error { return produceOrders(ctx) }

// careless is a test program that writes ten orders without idempotence and exits.
func careless(ctx context.Context) error { return produceOrders(ctx, kgo.DisableIdempotentWrite()) }

func produceOrders(ctx context.Context, opts ...kgo.Opt) error {
	c, err := kgo.NewClient(append([]kgo.Opt{kgo.SeedBrokers(strings.Split(os.Getenv("KAFKA_BOOTSTRAP_SERVERS"), ",")...)}, opts...)...)
	if err != nil {
		return err
	}
	defer c.Close()
	for n := range 10 {
		if err := c.ProduceSync(ctx, &kgo.Record{Topic: "orders", Key: fmt.Appendf(nil, "order-%d", n)}).FirstErr(); err != nil {
			return err
		}
	}
	return nil
}

// printer is a test program that prints the key of each order that it consumes, then commits.
func printer(ctx context.Context) error {
	c, err := client(kgo.DisableAutoCommit())
	if err != nil {
		return err
	}
	for {
		for _, order := range c.PollFetches(ctx).Records() {
			fmt.Println("shipped", string(order.Key))
		}
		if err := c.CommitUncommittedOffsets(ctx); err != nil {
			return err
		}
	}
}

// server is a test program that writes a receipt for each order. It also listens on the address os.Args[3], so two
// instances cannot run concurrently.
func server(ctx context.Context) error {
	l, err := net.Listen("tcp", os.Args[3])
	if err != nil {
		return err
	}
	defer l.Close()
	return commitAfterWork(ctx)
}

// once is a test program that writes a receipt for each order, but fails to start if a previous run has left its lock
// directory, os.Args[3], behind.
func once(ctx context.Context) error {
	if err := os.Mkdir(os.Args[3], 0o700); err != nil {
		return err
	}
	return commitAfterWork(ctx)
}

// hasty is a test program that writes a receipt for each order, but exits if its topic does not exist on the first attempt.
func hasty(ctx context.Context) error {
	return commitAfterWork(ctx, kgo.UnknownTopicRetries(0))
}

func chatty(ctx context.Context) error {
	go chat()
	return commitAfterWork(ctx)
}

func chattyPrinter(ctx context.Context) error {
	go chat()
	return printer(ctx)
}

// chat prints constantly, even while idle, as many programs do.
func chat() {
	for {
		fmt.Println("Waiting for orders ...")
		slog.Info("I am well")
		time.Sleep(50 * time.Millisecond)
	}
}

// ledger is a test program that consumes orders without a group, and stores its offsets and results in one file, which
// it replaces atomically.
func ledger(ctx context.Context) error {
	next, results := map[int32]kgo.Offset{0: kgo.NewOffset().At(0), 1: kgo.NewOffset().At(0)}, []string{}
	text, err := os.ReadFile("ledger")
	if err != nil && !errors.Is(err, os.ErrNotExist) {
		return err
	}
	for line := range strings.Lines(string(text)) {
		var partition int32
		var offset int64
		var key string
		if _, err := fmt.Sscan(line, &partition, &offset, &key); err != nil {
			return err
		}
		next[partition], results = kgo.NewOffset().At(offset+1), append(results, line)
	}
	c, err := kgo.NewClient(kgo.SeedBrokers(strings.Split(os.Getenv("KAFKA_BOOTSTRAP_SERVERS"), ",")...),
		kgo.ConsumePartitions(map[string]map[int32]kgo.Offset{"orders": next}))
	if err != nil {
		return err
	}
	for {
		for _, order := range c.PollFetches(ctx).Records() {
			results = append(results, fmt.Sprintln(order.Partition, order.Offset, string(order.Key)))
			if err := os.WriteFile("ledger.new", []byte(strings.Join(results, "")), 0o600); err != nil {
				return err
			}
			if err := os.Rename("ledger.new", "ledger"); err != nil {
				return err
			}
		}
	}
}

// refused retries an offset commit until the broker accepts it, and prints the error codes. It looks up the coordinator
// only from the second error on.
func refused(ctx context.Context) error {
	c, err := kgo.NewClient(kgo.SeedBrokers(strings.Split(os.Getenv("KAFKA_BOOTSTRAP_SERVERS"), ",")...))
	if err != nil {
		return err
	}
	defer c.Close()
	if err := c.ProduceSync(ctx, &kgo.Record{Topic: "orders", Key: []byte("order-1")}).FirstErr(); err != nil {
		return err
	}
	partition := kmsg.NewOffsetCommitRequestTopicPartition()
	topic := kmsg.NewOffsetCommitRequestTopic()
	topic.Topic = "orders"
	topic.Partitions = append(topic.Partitions, partition)
	commit := kmsg.NewPtrOffsetCommitRequest()
	commit.Group = "manual"
	commit.Topics = append(commit.Topics, topic)
	find := kmsg.NewPtrFindCoordinatorRequest()
	find.CoordinatorKeys = []string{commit.Group}
	for codes := []int16{}; ; {
		answer, err := c.SeedBrokers()[0].Request(ctx, commit)
		if err != nil {
			return err
		}
		codes = append(codes, answer.(*kmsg.OffsetCommitResponse).Topics[0].Partitions[0].ErrorCode)
		if codes[len(codes)-1] == 0 {
			fmt.Println(codes)
			return nil
		}
		if len(codes) < 2 {
			continue
		}
		if _, err := c.SeedBrokers()[0].Request(ctx, find); err != nil {
			return err
		}
	}
}

// forgetful is a test program that writes a receipt for each order except order-2, and commits the offsets of all.
func forgetful(ctx context.Context) error {
	c, err := client(kgo.DisableAutoCommit())
	if err != nil {
		return err
	}
	for {
		for _, order := range c.PollFetches(ctx).Records() {
			if string(order.Key) == "order-2" {
				continue
			}
			if err := c.ProduceSync(ctx, receipt(order)).FirstErr(); err != nil {
				return err
			}
		}
		if err := c.CommitUncommittedOffsets(ctx); err != nil {
			return err
		}
	}
}

// blind is a test program that prints an error for every record that it consumes, and writes nothing.
func blind(ctx context.Context) error {
	c, err := client()
	if err != nil {
		return err
	}
	for {
		for range c.PollFetches(ctx).Records() {
			fmt.Println("\x1b[31mno field user\x1b[0m")
		}
	}
}
