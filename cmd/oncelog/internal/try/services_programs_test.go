package try

import (
	"bufio"
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"maps"
	"net"
	"net/http"
	"net/url"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"sync"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kgo"
)

func init() {
	maps.Copy(programs, map[string]func(context.Context) error{
		"adds": bank("add", nil), "adds once": bank("once", nil), "refuses": bank("unique", nil), "counts attempts": bank("attempt", nil),
		"swallows": bank("once", func(context.Context, *kgo.Client, *kgo.Record) error { return nil }),
		"puts aside": bank("once", func(ctx context.Context, c *kgo.Client, order *kgo.Record) error {
			value := []byte("cannot reach " + os.Getenv(bankVariable))
			return c.ProduceSync(ctx, &kgo.Record{Topic: "failed", Key: order.Key, Value: value}).FirstErr()
		}),
		"unchecked": ignoresResults, "retries later": retriesLater, "outbox": outbox, "pays": pays, "accepts": accepts,
		"timer": timer, "checks first": checksFirst, "never reconnects": neverReconnects,
	})
}

const (
	bankVariable = "ONCELOG_TEST_BANK"
	bankPassword = "s3cr3t/pw"
)

// eachOrder consumes the topic orders until an error occurs. It calls work for each record, and then commits its offset.
func eachOrder(ctx context.Context, work func(*kgo.Client, *kgo.Record) error, opts ...kgo.Opt) error {
	c, err := client(append(opts, kgo.DisableAutoCommit(), kgo.AllowAutoTopicCreation(), kgo.ProducerLinger(0))...)
	if err != nil {
		return err
	}
	for {
		for _, order := range c.PollFetches(ctx).Records() {
			if err := work(c, order); err != nil {
				return err
			}
			if err := c.CommitRecords(ctx, order); err != nil {
				return err
			}
		}
	}
}

// bank returns a test program that sends each consumed order, with the given command word, to the fake database of
// startBank. If that fails, the program calls failed, or exits if failed is nil.
func bank(command string, failed func(context.Context, *kgo.Client, *kgo.Record) error) func(context.Context) error {
	return func(ctx context.Context) error {
		fmt.Println("connecting to", os.Getenv(bankVariable))
		return eachOrder(ctx, func(c *kgo.Client, order *kgo.Record) error {
			var value struct{ Amount int }
			if err := json.Unmarshal(order.Value, &value); err != nil {
				return err
			}
			err := askBank(fmt.Sprintf("%s %s %d %d", command, order.Key, value.Amount, order.Offset))
			if err != nil && failed != nil {
				return failed(ctx, c, order)
			}
			return err
		})
	}
}

// checksFirst is a test program that, for each consumed order, asks the fake bank database whether it has the order,
// and adds it in a second request if not.
func checksFirst(ctx context.Context) error {
	return eachOrder(ctx, func(_ *kgo.Client, order *kgo.Record) error {
		if askBank(fmt.Sprintf("exists %s 0 0", order.Key)) != nil {
			return nil
		}
		return askBank(fmt.Sprintf("add %s 5 0", order.Key))
	})
}

// neverReconnects is a test program that adds each order to the fake bank database. From the first error on, it writes
// all orders to the topic failed, and commits nothing.
func neverReconnects(ctx context.Context) error {
	c, err := client(kgo.DisableAutoCommit(), kgo.AllowAutoTopicCreation())
	for broken := false; err == nil; {
		for _, order := range c.PollRecords(ctx, 1).Records() {
			broken = broken || askBank(fmt.Sprintf("add %s %d 0", order.Key, 100*(order.Offset+1))) != nil
			if broken {
				err = c.ProduceSync(ctx, &kgo.Record{Topic: "failed", Key: order.Key, Value: order.Value}).FirstErr()
			} else {
				err = c.CommitRecords(ctx, order)
			}
		}
	}
	return err
}

// askBank connects to the fake bank database, logs in, and sends line. It returns an error unless both responses are OK.
func askBank(line string) error {
	to, err := url.Parse(os.Getenv(bankVariable))
	if err != nil {
		return err
	}
	conn, err := net.Dial("tcp", to.Host)
	if err != nil {
		return err
	}
	defer conn.Close()
	password, _ := to.User.Password()
	for _, line := range []string{password + to.Path, line} {
		fmt.Fprintln(conn, line)
		if response, err := bufio.NewReader(conn).ReadString('\n'); err != nil || response != "OK\n" {
			return errors.Join(err, fmt.Errorf("%q failed with password %s: %s", line, password, response))
		}
	}
	return nil
}

// startBank starts a fake database server that stores balances in a file, and resets them when that file is removed. It
// puts the server's URL into the environment variable bankVariable and returns the file's path. A URL with the path /N
// names another database, whose file has the suffix N.
func startBank(t *testing.T) (file string) {
	t.Helper()
	l, err := net.Listen("tcp", "127.0.0.1:0")
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { l.Close() })
	t.Setenv(bankVariable, fmt.Sprintf("bank://teller:%s@%s", url.QueryEscape(bankPassword), l.Addr()))
	file = filepath.Join(t.TempDir(), "balances")
	var databases sync.Map
	go func() {
		for conn, err := l.Accept(); err == nil; conn, err = l.Accept() {
			go func() {
				defer conn.Close()
				var b any
				for lines := bufio.NewScanner(conn); lines.Scan(); {
					if b == nil { // the login
						name := strings.TrimPrefix(strings.TrimPrefix(lines.Text(), bankPassword), "/")
						b, _ = databases.LoadOrStore(name, &bankServer{file: file + name})
					}
					fmt.Fprintln(conn, b.(*bankServer).apply(lines.Text()))
				}
			}()
		}
	}()
	return file
}

type bankServer struct {
	file string

	mu                 sync.Mutex // guards the fields below
	balances, attempts map[string]int
	seen               map[string]bool
}

func (b *bankServer) apply(line string) string {
	var command, key string
	var amount, offset int
	if n, _ := fmt.Sscan(line, &command, &key, &amount, &offset); n < 4 {
		return "OK" // the login
	}
	b.mu.Lock()
	defer b.mu.Unlock()
	if _, err := os.Stat(b.file); err != nil {
		b.balances, b.attempts = map[string]int{}, map[string]int{}
		b.seen = map[string]bool{}
	}
	switch {
	case command == "unique" && b.seen[line], command == "exists" && b.balances[key] > 0:
		return "error: duplicate key"
	case command == "exists":
		return "OK"
	}
	if !b.seen[line] || command == "add" {
		b.balances[key] += amount
	}
	if command == "attempt" {
		b.attempts[key]++
	}
	b.seen[line] = true
	var rows []string
	for _, key := range slices.Sorted(maps.Keys(b.balances)) {
		rows = append(rows, fmt.Sprintf("%s|%d|%d\n", key, b.balances[key], b.attempts[key]))
	}
	if err := os.WriteFile(b.file, []byte(strings.Join(rows, "")), 0o600); err != nil {
		return err.Error()
	}
	return "OK"
}

// ignoresResults is a test program that produces a receipt for each consumed order, and commits the order without
// checking whether the write succeeded.
func ignoresResults(ctx context.Context) error {
	return eachOrder(ctx, func(c *kgo.Client, order *kgo.Record) error {
		c.Produce(ctx, receipt(order), nil)
		return c.Flush(ctx)
	})
}

// timer is a test program that prints each consumed order, produces its receipt, and leaves the offsets to an automatic
// commit every minute.
func timer(ctx context.Context) error {
	c, err := client(kgo.AutoCommitInterval(time.Minute), kgo.AllowAutoTopicCreation())
	for err == nil {
		for _, order := range c.PollFetches(ctx).Records() {
			fmt.Println("shipped", string(order.Key))
			err = errors.Join(err, c.ProduceSync(ctx, receipt(order)).FirstErr())
		}
	}
	return err
}

// retriesLater is a test program that produces a receipt for each consumed order. If that fails, it sends the order to
// a retry topic, so that it is processed after the others.
func retriesLater(ctx context.Context) error {
	return eachOrder(ctx, func(c *kgo.Client, order *kgo.Record) error {
		if c.ProduceSync(ctx, &kgo.Record{Topic: "receipts", Key: order.Key, Value: order.Value}).FirstErr() == nil {
			return nil
		}
		return c.ProduceSync(ctx, &kgo.Record{Topic: "retry", Key: order.Key, Value: order.Value}).FirstErr()
	}, kgo.ConsumeTopics("orders", "retry"))
}

// outbox is a test program that produces five orders, skipping those marked as sent. It marks each by creating a
// directory, "before" or "after" sending as its command-line argument specifies.
func outbox(ctx context.Context) error {
	c, err := kgo.NewClient(withBrokers(nil)[0], kgo.AllowAutoTopicCreation())
	for n := 1; n <= 5 && err == nil; n++ {
		key := fmt.Sprint("order-", n)
		if _, unmarked := os.Stat(key); unmarked == nil {
			continue
		}
		if os.Args[3] == "before" {
			err = os.Mkdir(key, 0o700)
		}
		if err = errors.Join(err, c.ProduceSync(ctx, &kgo.Record{Topic: "events", Key: []byte(key)}).FirstErr()); err == nil {
			err = os.MkdirAll(key, 0o700)
		}
	}
	return err
}

// pays is a test program that calls an HTTP service once for each consumed order, with the kind of Idempotency-Key that
// its command-line argument names, and ignores the status.
func pays(ctx context.Context) error {
	calls := 0
	return eachOrder(ctx, func(_ *kgo.Client, order *kgo.Record) error {
		calls++
		r, err := http.NewRequestWithContext(ctx, http.MethodPost, os.Getenv("PAY")+"/charges", strings.NewReader(string(order.Value)))
		if err != nil {
			return err
		}
		r.Header.Set("Idempotency-Key", map[string]string{
			"order": string(order.Key), "process": fmt.Sprint(os.Getpid(), "-", calls), "counter": fmt.Sprint(calls), "constant": "key",
		}[os.Args[3]])
		response, err := http.DefaultClient.Do(r)
		if err != nil {
			return err
		}
		return response.Body.Close()
	})
}

// accepts is a test program that produces the body of each HTTP request to Kafka. It responds at once if its
// command-line argument is "early", and otherwise after the broker's acknowledgement.
func accepts(ctx context.Context) error {
	c, err := kgo.NewClient(withBrokers(nil)[0], kgo.AllowAutoTopicCreation(), kgo.ProducerLinger(0))
	if err != nil {
		return err
	}
	return http.ListenAndServe("127.0.0.1:"+os.Getenv("PORT"), http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		value, err := io.ReadAll(r.Body)
		order := &kgo.Record{Topic: "accepted", Value: value}
		if os.Args[3] == "early" {
			c.Produce(ctx, order, nil)
		} else if errors.Join(err, c.ProduceSync(ctx, order).FirstErr()) != nil {
			w.WriteHeader(http.StatusServiceUnavailable)
		}
	}))
}
