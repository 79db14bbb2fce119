package scripts

import (
	"context"
	"crypto/tls"
	"errors"
	"fmt"
	"net"
	"slices"
	"strconv"
	"strings"
	"sync"
	"time"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/oncelog/oncelog/cmd/oncelog/internal/cli"
	"github.com/oncelog/oncelog/protocol/sleep"
)

const (
	defaultTimeout = time.Minute // default.api.timeout.ms of Kafka's admin client
	dialTimeout    = 5 * time.Second
	retryPause     = 200 * time.Millisecond
)

// errTimeout reports that a call has not succeeded before its timeout.
var errTimeout = errors.New("timed out")

// A target is the cluster of a call.
type target struct {
	bootstrap []string
	options   []kgo.Opt
	timeout   time.Duration
	watch     *advertisedWatch
}

// target returns the cluster with the given bootstrap servers. file names the client's properties, and may be empty.
func (c *call) target(servers, file string) (t target, err error) {
	if t.bootstrap, err = parseServers(servers); err != nil {
		return t, err
	}
	properties, err := c.Client.UseFile(file)
	if err != nil {
		return t, err
	}
	if t.timeout, err = timeoutOf(properties); err != nil {
		return t, err
	}
	t.watch = &advertisedWatch{call: c}
	c.Client.Timeout = defaultTimeout // the context of a call has the real timeout
	t.options, err = c.Client.Options()
	t.options = append(t.options, kgo.DialTimeout(dialTimeout))
	return t, err
}

// parseServers returns the addresses in a value of bootstrap.servers. Each needs a port, and may begin with a listener's name.
func parseServers(list string) (addresses []string, err error) {
	for server := range strings.SplitSeq(list, ",") {
		address := strings.TrimSpace(server)
		if _, rest, ok := strings.Cut(address, "://"); ok {
			address = rest
		}
		_, port, err := net.SplitHostPort(address)
		if err == nil {
			_, err = strconv.ParseUint(port, 10, 16)
		}
		if err != nil {
			return nil, fmt.Errorf("a bootstrap server must be HOST:PORT, not %q", server)
		}
		addresses = append(addresses, address)
	}
	return addresses, nil
}

// timeoutOf returns the timeout of a call for an admin client with the given properties. Source:
// KafkaAdminClient.configureDefaultApiTimeoutMs.
func timeoutOf(properties map[string]string) (time.Duration, error) {
	const whole, request = "default.api.timeout.ms", "request.timeout.ms"
	timeouts := map[string]time.Duration{whole: defaultTimeout, request: defaultTimeout / 2}
	for _, name := range []string{whole, request} {
		if value, ok := properties[name]; ok {
			ms, err := parseNumber(name, strings.TrimSpace(value))
			if err != nil || ms < 0 {
				return 0, fmt.Errorf("%s must be a number of milliseconds, not %q", name, value)
			}
			timeouts[name] = time.Duration(ms) * time.Millisecond
		}
	}
	if _, ok := properties[whole]; ok && timeouts[whole] < timeouts[request] {
		return 0, fmt.Errorf("%s must not be smaller than %s", whole, request)
	}
	return max(timeouts[whole], timeouts[request]), nil
}

// A connection is a client of which one broker has responded.
type connection struct {
	client  *kgo.Client
	broker  *kgo.Broker            // the broker that has responded
	cluster *kmsg.MetadataResponse // its response, without topics
}

// do connects to a broker at its advertised address, and calls work. It repeats both after errors that may go away, until
// the timeout. So work must print only after its last request.
func (t target) do(ctx context.Context, work func(context.Context, connection) error) error {
	return retry(ctx, t.timeout, isTemporary, func(ctx context.Context) error { return t.attempt(ctx, work) })
}

// attempt connects once, and calls work. Kafka's admin client asks a bootstrap server only for the addresses of the
// brokers. So its calls fail if the advertised addresses are wrong, and these must fail too.
func (t target) attempt(ctx context.Context, work func(context.Context, connection) error) error {
	bootstrap, err := t.connect(ctx, t.bootstrap)
	if err != nil {
		t.watch.reset()
		return fmt.Errorf("no response from %s: %w", strings.Join(t.bootstrap, ","), err)
	}
	bootstrap.client.Close()
	var advertised []string
	for _, b := range bootstrap.cluster.Brokers {
		advertised = append(advertised, net.JoinHostPort(b.Host, strconv.Itoa(int(b.Port))))
	}
	conn, err := t.watch.connect(t.bootstrap, advertised, func() (connection, error) { return t.connect(ctx, advertised) })
	if err != nil {
		return fmt.Errorf("%s sends clients to %s, which does not respond; check advertised.listeners: %w",
			strings.Join(t.bootstrap, ","), strings.Join(advertised, ","), err)
	}
	defer conn.client.Close()
	return work(ctx, conn)
}

// connect returns a connection to the first of the addresses that responds with a list of brokers. The caller must close its client.
func (t target) connect(ctx context.Context, addresses []string) (connection, error) {
	client, err := kgo.NewClient(append(slices.Clone(t.options), kgo.SeedBrokers(addresses...))...)
	if err != nil {
		return connection{}, err
	}
	ctx, cancel := context.WithCancel(ctx)
	defer cancel()
	seeds := client.SeedBrokers()
	responded, errs := make(chan connection, len(seeds)), make([]error, len(seeds))
	var wg sync.WaitGroup
	for i, seed := range seeds {
		wg.Go(func() {
			request := kmsg.NewPtrMetadataRequest()
			request.Topics = []kmsg.MetadataRequestTopic{}
			switch cluster, err := request.RequestWith(ctx, seed); {
			case err != nil:
				errs[i] = err
			case len(cluster.Brokers) == 0:
				errs[i] = kerr.BrokerNotAvailable
			default:
				responded <- connection{client, seed, cluster}
				cancel()
			}
		})
	}
	wg.Wait()
	if len(responded) == 0 {
		client.Close()
		return connection{}, errors.Join(errs...)
	}
	return <-responded, nil
}

// isTemporary reports whether err may go away when a broker has started or a leader is elected. A rejected request, login
// or certificate does not.
func isTemporary(err error) bool {
	if errors.As(err, new(*tls.CertificateVerificationError)) || errors.Is(err, kerr.SaslAuthenticationFailed) {
		return false
	}
	return cli.IsTransient(err) || errors.Is(err, kerr.NotController) || errors.Is(err, context.DeadlineExceeded) ||
		errors.As(err, new(*net.OpError)) || errors.As(err, new(*kgo.ErrFirstReadEOF))
}

// retry calls try until it succeeds, or returns an error that is not temporary. After the timeout, it returns errTimeout
// with the last error.
func retry(ctx context.Context, timeout time.Duration, temporary func(error) bool, try func(context.Context) error) error {
	ctx, cancel := context.WithTimeout(ctx, timeout)
	defer cancel()
	var last error
	for {
		err := try(ctx)
		if err == nil || ctx.Err() == nil && !temporary(err) {
			return err
		}
		if last == nil || ctx.Err() == nil { // otherwise the earlier error is more informative
			last = err
		}
		if !sleep.For(ctx, retryPause) {
			return fmt.Errorf("%w after %s: %w", errTimeout, timeout, last)
		}
	}
}
