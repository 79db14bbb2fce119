package scripts

import (
	"context"
	"crypto/tls"
	"errors"
	"fmt"
	"net"
	"os"
	"regexp"
	"slices"
	"strconv"
	"strings"
	"sync"
	"time"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/oncelog/oncelog/cmd/oncelog/internal/cli"
	"github.com/oncelog/oncelog/internal/shell"
	"github.com/oncelog/oncelog/internal/sleep"
)

const (
	defaultTimeout = time.Minute // default.api.timeout.ms of Kafka's admin client
	dialTimeout    = 5 * time.Second
	retryPause     = 200 * time.Millisecond

	requestTimeoutName = "request.timeout.ms"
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
func (c *call) target(servers, file string, timeout timeoutRule) (t target, err error) {
	if t.bootstrap, err = parseServers(servers); err != nil {
		return t, err
	}
	properties, err := c.Client.UseFile(file)
	if err != nil {
		return t, err
	}
	if needsJAASFile(properties) {
		return t, &unsupportedError{"a login from the JAAS file in KAFKA_OPTS", "Set sasl.jaas.config in " + shell.Quote(file) + " instead."}
	}
	if t.timeout, err = timeout(properties); err != nil {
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
	form := regexp.MustCompile(`^(?:[\w%.-]*://)?\[?([\w%.:-]*)\]?:(\d+)$`) // Kafka's Utils.HOST_PORT_PATTERN
	for server := range strings.SplitSeq(list, ",") {
		parts := form.FindStringSubmatch(strings.TrimSpace(server))
		if parts != nil {
			_, err = strconv.ParseUint(parts[2], 10, 16)
		}
		if parts == nil || err != nil {
			return nil, fmt.Errorf("a bootstrap server must be HOST:PORT, not %q", server)
		}
		addresses = append(addresses, net.JoinHostPort(parts[1], parts[2]))
	}
	return addresses, nil
}

// needsJAASFile reports whether a Java client with the given properties would read its login from a JAAS file.
func needsJAASFile(properties map[string]string) bool {
	hasLogin := properties["sasl.jaas.config"] != "" || properties["sasl.username"] != "" ||
		properties["sasl.oauthbearer.token.endpoint.url"] != ""
	return !hasLogin && strings.Contains(strings.ToUpper(properties["security.protocol"]), "SASL") &&
		strings.Contains(os.Getenv("KAFKA_OPTS"), "-Djava.security.auth.login.config=")
}

// A timeoutRule returns a tool's timeout for the given properties of its client.
type timeoutRule func(properties map[string]string) (time.Duration, error)

// timeoutOf returns the timeout of a call for an admin client with the given properties. Source:
// KafkaAdminClient.configureDefaultApiTimeoutMs.
func timeoutOf(properties map[string]string) (time.Duration, error) {
	const name = "default.api.timeout.ms"
	whole, errWhole := milliseconds(properties, name, defaultTimeout)
	request, errRequest := milliseconds(properties, requestTimeoutName, defaultTimeout/2)
	if err := errors.Join(errWhole, errRequest); err != nil {
		return 0, err
	}
	if _, ok := properties[name]; ok && whole < request {
		return 0, fmt.Errorf("%s must not be smaller than %s", name, requestTimeoutName)
	}
	return max(whole, request), nil
}

// milliseconds returns the duration in the named property, or fallback if it is not set.
func milliseconds(properties map[string]string, name string, fallback time.Duration) (time.Duration, error) {
	value, ok := properties[name]
	if !ok {
		return fallback, nil
	}
	ms, err := parseNumber(name, strings.TrimSpace(value))
	if err != nil || ms < 0 {
		return 0, fmt.Errorf("%s must be a number of milliseconds, not %q", name, value)
	}
	return time.Duration(ms) * time.Millisecond, nil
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
