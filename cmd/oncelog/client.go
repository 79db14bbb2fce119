package main

import (
	"context"
	"crypto/tls"
	"crypto/x509"
	"errors"
	"fmt"
	"os"
	"slices"
	"strings"
	"time"

	"github.com/spf13/cobra"
	"github.com/spf13/pflag"
	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/sasl"
	"github.com/twmb/franz-go/pkg/sasl/oauth"
	"github.com/twmb/franz-go/pkg/sasl/plain"
	"github.com/twmb/franz-go/pkg/sasl/scram"

	"github.com/oncelog/oncelog/broker"
	"github.com/oncelog/oncelog/broker/auth"
	"github.com/oncelog/oncelog/protocol/textfile"
)

// clientFlags holds the flags that configure the connection to a cluster. Every client command has them.
type clientFlags struct {
	brokers  []string
	timeout  time.Duration
	tls      bool
	ca       string
	cert     string
	key      string
	insecure bool
	saslName string
	user     string
	password string

	file  string           // the value of --command-config
	flags []*pflag.FlagSet // the flag sets of all commands; each has -b
}

// clientFlagsOn adds the connection flags to cmd and its subcommands, and returns cmd.
func (a *app) clientFlagsOn(cmd *cobra.Command) *cobra.Command {
	f, c := cmd.PersistentFlags(), &a.client
	c.flags = append(c.flags, f)
	f.StringSliceVarP(&c.brokers, "brokers", "b", []string{"localhost:9092"}, "bootstrap brokers, host:port; or set "+brokersVariable)
	f.DurationVar(&c.timeout, "timeout", 15*time.Second, "give up if the cluster does not answer for this long")
	c.secureOn(f)
	return cmd
}

// commandGroup adds the given subcommands to cmd, gives them all the connection flags and the output format flag, and returns cmd.
func (a *app) commandGroup(cmd *cobra.Command, below ...*cobra.Command) *cobra.Command {
	a.formatFlag(cmd)
	cmd.AddCommand(below...)
	return a.clientFlagsOn(cmd)
}

// secureOn adds the flags for TLS and SASL.
func (c *clientFlags) secureOn(f *pflag.FlagSet) {
	c.tlsOn(f)
	f.StringVar(&c.saslName, "sasl-mechanism", "", "PLAIN, SCRAM-SHA-256 or SCRAM-SHA-512")
	f.StringVar(&c.user, "sasl-user", "", "SASL user name")
	f.StringVar(&c.password, "sasl-password-file", "", "file whose first line is the SASL password")
	f.StringVar(&c.file, "command-config", "", "file with the properties of a Java or librdkafka client, as for Kafka's tools; other flags come first")
	f.VisitAll(func(flag *pflag.Flag) {
		if strings.HasPrefix(flag.Name, "tls") || strings.HasPrefix(flag.Name, "sasl-") || flag.Name == "command-config" {
			flag.Annotations = map[string][]string{secureConnection: nil}
		}
	})
}

// tlsOn adds the flags for TLS.
func (c *clientFlags) tlsOn(f *pflag.FlagSet) {
	f.BoolVar(&c.tls, "tls", false, "connect with TLS")
	f.StringVar(&c.ca, "tls-ca", "", "file with the CA certificates to trust (PEM); implies --tls")
	f.StringVar(&c.cert, "tls-cert", "", "file with the client certificate (PEM); implies --tls")
	f.StringVar(&c.key, "tls-key", "", "file with the client certificate's key (PEM)")
	f.BoolVar(&c.insecure, "tls-insecure", false, "do not verify the broker's certificate; implies --tls")
}

// options returns the Kafka client options that correspond to the flags.
func (c *clientFlags) options() ([]kgo.Opt, error) {
	secure, login, err := c.access() // first, because the file may name the brokers
	if err != nil {
		return nil, err
	}
	for _, broker := range c.brokers {
		if strings.HasPrefix(broker, "http://") || strings.HasPrefix(broker, "https://") {
			return nil, usage("%s is the address of a page; this command needs that of a broker, host:port", broker)
		}
	}
	opts := []kgo.Opt{
		kgo.SeedBrokers(c.brokers...),
		kgo.ClientID("oncelog"),
		kgo.RetryTimeout(c.timeout),
		kgo.MetadataMinAge(250 * time.Millisecond), // the delay before a lost request is retried; 5 s by default
		kgo.RecordDeliveryTimeout(c.timeout),
		kgo.DialTimeout(min(c.timeout, 5*time.Second)),
		kgo.RequestTimeoutOverhead(max(c.timeout/4, 100*time.Millisecond)), // after that, the client tries another broker
	}
	if secure != nil {
		opts = append(opts, kgo.DialTLSConfig(secure))
	}
	if login != nil {
		opts = append(opts, kgo.SASL(login))
	}
	return opts, nil
}

// access returns the TLS configuration and the SASL mechanism from the flags or, failing that, from the
// --command-config file. Each is nil if it is not configured.
func (c *clientFlags) access() (*tls.Config, sasl.Mechanism, error) {
	configured, err := c.readFile()
	if err != nil {
		return nil, nil, err
	}
	secure, err := c.tlsConfig()
	if err != nil {
		return nil, nil, err
	}
	login, err := c.sasl()
	if secure == nil {
		secure = configured.TLS
	}
	if login == nil {
		login = mechanismOf(configured)
	}
	return secure, login, err
}

// readFile parses the --command-config file, and returns an empty configuration if there is none. Unless -b was given,
// it also sets c.brokers to the file's bootstrap servers.
func (c *clientFlags) readFile() (*auth.Client, error) {
	if c.file == "" {
		return new(auth.Client), nil
	}
	file, err := os.Open(c.file)
	if err != nil {
		return nil, usage("--command-config: %w", err)
	}
	defer file.Close()
	properties, err := broker.ReadProperties(file)
	if err != nil {
		return nil, usage("--command-config %s: %w", c.file, err)
	}
	if err := checkProviders(properties, os.Getenv("KAFKA_OPTS")); err != nil {
		return nil, usage("--command-config %s: %w", c.file, err)
	}
	if properties, _, err = broker.ResolveProperties(properties, nil, os.Environ()); err != nil {
		return nil, usage("--command-config %s: %w", c.file, err)
	}
	configured, err := auth.ReadClient(properties, os.ReadFile)
	if err != nil {
		return nil, usage("--command-config %s: %w", c.file, err)
	}
	given := slices.ContainsFunc(c.flags, func(f *pflag.FlagSet) bool { return f.Changed("brokers") })
	if len(configured.Bootstrap) > 0 && !given {
		c.brokers = configured.Bootstrap
	}
	return configured, nil
}

// mechanismOf returns the SASL mechanism with the credentials of c, or nil if c configures no supported mechanism.
func mechanismOf(c *auth.Client) sasl.Mechanism {
	switch c.Mechanism {
	case auth.Plain:
		return plain.Auth{User: c.User, Pass: c.Password}.AsMechanism()
	case auth.ScramSHA256:
		return scram.Auth{User: c.User, Pass: c.Password}.AsSha256Mechanism()
	case auth.ScramSHA512:
		return scram.Auth{User: c.User, Pass: c.Password}.AsSha512Mechanism()
	case auth.OAuthBearer:
		return oauth.Oauth(func(ctx context.Context) (oauth.Auth, error) {
			token, err := c.Token(ctx)
			return oauth.Auth{Token: token}, err
		})
	}
	return nil
}

func (c *clientFlags) tlsConfig() (*tls.Config, error) {
	if !c.tls && c.ca == "" && c.cert == "" && !c.insecure {
		return nil, nil
	}
	config := &tls.Config{MinVersion: tls.VersionTLS12, InsecureSkipVerify: c.insecure}
	if c.ca != "" {
		pem, err := readPEM(c.ca)
		if err != nil {
			return nil, usage("--tls-ca: %w", err)
		}
		config.RootCAs = x509.NewCertPool()
		if !config.RootCAs.AppendCertsFromPEM(pem) {
			return nil, usage("--tls-ca %s holds no PEM certificate", c.ca)
		}
	}
	if c.cert != "" {
		chain, err := readPEM(c.cert)
		if err != nil {
			return nil, usage("--tls-cert: %w", err)
		}
		key, err := readPEM(c.key)
		if err != nil {
			return nil, usage("--tls-key: %w", err)
		}
		pair, err := tls.X509KeyPair(chain, key)
		if err != nil {
			return nil, usage("--tls-cert and --tls-key: %w", err)
		}
		config.Certificates = []tls.Certificate{pair}
	}
	return config, nil
}

// readPEM reads a file of certificates or keys and returns it as plain UTF-8. A byte-order mark would hide the first PEM block.
func readPEM(name string) ([]byte, error) {
	content, err := os.ReadFile(name)
	if err != nil {
		return nil, err
	}
	text, err := textfile.Clean(content)
	if err != nil {
		return nil, fmt.Errorf("%s: %w", name, err)
	}
	return text, nil
}

func (c *clientFlags) sasl() (sasl.Mechanism, error) {
	if c.saslName == "" {
		return nil, nil
	}
	if c.user == "" || c.password == "" {
		return nil, usage("--sasl-mechanism %s needs --sasl-user and --sasl-password-file", c.saslName)
	}
	password, err := firstLine(c.password)
	if err != nil {
		return nil, usage("--sasl-password-file: %w", err)
	}
	login := mechanismOf(&auth.Client{Mechanism: strings.ToUpper(c.saslName), User: c.user, Password: password})
	if login == nil || strings.EqualFold(c.saslName, auth.OAuthBearer) {
		return nil, usage("--sasl-mechanism must be PLAIN, SCRAM-SHA-256 or SCRAM-SHA-512, not %q; for OAUTHBEARER use --command-config", c.saslName)
	}
	return login, nil
}

// dial creates a Kafka client from the flags and the extra options, and pings a broker, so that a wrong address or
// login is reported immediately.
func (a *app) dial(ctx context.Context, extra ...kgo.Opt) (*kgo.Client, error) {
	opts, err := a.client.options()
	if err != nil {
		return nil, err
	}
	client, err := kgo.NewClient(append(opts, extra...)...)
	if err != nil {
		return nil, usage("%w", err)
	}
	ctx, cancel := context.WithTimeout(ctx, a.client.timeout)
	defer cancel()
	if err := client.Ping(ctx); err != nil {
		client.Close()
		if errors.Is(err, kerr.SaslAuthenticationFailed) || errors.Is(err, kerr.UnsupportedSaslMechanism) {
			return nil, failed(exitFailed, "%s rejects the login: %w", strings.Join(a.client.brokers, ","), err)
		}
		return nil, &exitError{exitUnreachable, fmt.Errorf("%w: %w", errNoBroker, err)}
	}
	return client, nil
}

// runWithAdmin returns a cobra RunE function that connects to the cluster and calls do with an admin client and the
// command's arguments.
func (a *app) runWithAdmin(do func(context.Context, *kadm.Client, []string) error) func(*cobra.Command, []string) error {
	return func(cmd *cobra.Command, args []string) error {
		return a.admin(cmd.Context(), func(ctx context.Context, admin *kadm.Client) error { return do(ctx, admin, args) })
	}
}

// runWithClient returns a cobra RunE function that connects to the cluster and calls do with a client and the command's arguments.
func (a *app) runWithClient(do func(context.Context, *kgo.Client, []string) error, extra ...kgo.Opt) func(*cobra.Command, []string) error {
	return func(cmd *cobra.Command, args []string) error {
		return a.connected(cmd.Context(), func(ctx context.Context, client *kgo.Client) error { return do(ctx, client, args) }, extra...)
	}
}

// admin connects to the cluster and calls do with an admin client, bounded by --timeout.
func (a *app) admin(ctx context.Context, do func(context.Context, *kadm.Client) error) error {
	return a.connected(ctx, func(ctx context.Context, client *kgo.Client) error { return do(ctx, a.adminOf(client)) })
}

func (a *app) adminOf(client *kgo.Client) *kadm.Client {
	admin := kadm.NewClient(client)
	// so that the broker responds before the client gives up
	admin.SetTimeoutMillis(int32((a.client.timeout - min(a.client.timeout/10, time.Second)).Milliseconds()))
	return admin
}

// connected connects to the cluster, calls do with the client and a context that is bounded by --timeout, and closes the client.
func (a *app) connected(ctx context.Context, do func(context.Context, *kgo.Client) error, extra ...kgo.Opt) error {
	client, err := a.dial(ctx, extra...)
	if err != nil {
		return err
	}
	defer client.Close()
	ctx, cancel := context.WithTimeout(ctx, a.client.timeout)
	defer cancel()
	err = do(ctx, client)
	var shards *kadm.ShardErrors
	if errors.As(err, &shards) && len(shards.Errs) > 0 {
		return fmt.Errorf("%s: %w", shards.Name, shards.Errs[0].Err)
	}
	return err
}
