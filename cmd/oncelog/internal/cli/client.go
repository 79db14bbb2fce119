package cli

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
	"github.com/oncelog/oncelog/internal/auth"
	"github.com/oncelog/oncelog/internal/library"
	"github.com/oncelog/oncelog/internal/textfile"
)

// ClientFlags holds the flags that configure the connection to a cluster. Every client command has them.
type ClientFlags struct {
	Brokers  []string
	Timeout  time.Duration
	tls      bool
	ca       string
	cert     string
	key      string
	insecure bool
	saslName string
	user     string
	password string

	chosen   string           // the only bootstrap broker to use; see ChooseBootstrap
	file     string           // the value of --command-config
	FlagSets []*pflag.FlagSet // the flag sets of all commands; each has -b
}

// ClientFlagsOn adds the connection flags to cmd and its subcommands, and returns cmd.
func (a *App) ClientFlagsOn(cmd *cobra.Command) *cobra.Command {
	f, c := cmd.PersistentFlags(), &a.Client
	c.FlagSets = append(c.FlagSets, f)
	f.StringSliceVarP(&c.Brokers, "brokers", "b", []string{"localhost:9092"}, "bootstrap brokers, host:port; or set "+BrokersVariable)
	f.DurationVar(&c.Timeout, "timeout", 15*time.Second, "give up if the cluster does not respond for this long")
	c.SecureOn(f)
	return cmd
}

// CommandGroup adds the given subcommands to cmd, gives them all the connection flags and the output format flag, and returns cmd.
func (a *App) CommandGroup(cmd *cobra.Command, below ...*cobra.Command) *cobra.Command {
	a.FormatFlag(cmd)
	cmd.AddCommand(below...)
	return a.ClientFlagsOn(cmd)
}

// SecureOn adds the flags for TLS and SASL.
func (c *ClientFlags) SecureOn(f *pflag.FlagSet) {
	c.TLSOn(f)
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

// TLSOn adds the flags for TLS.
func (c *ClientFlags) TLSOn(f *pflag.FlagSet) {
	f.BoolVar(&c.tls, "tls", false, "connect with TLS")
	f.StringVar(&c.ca, "tls-ca", "", "file with the CA certificates to trust (PEM); implies --tls")
	f.StringVar(&c.cert, "tls-cert", "", "file with the client certificate (PEM); implies --tls")
	f.StringVar(&c.key, "tls-key", "", "file with the client certificate's key (PEM)")
	f.BoolVar(&c.insecure, "tls-insecure", false, "do not verify the broker's certificate; implies --tls")
}

// Options returns the Kafka client options that correspond to the flags.
func (c *ClientFlags) Options() ([]kgo.Opt, error) {
	secure, login, err := c.Access() // first, because the file may name the brokers
	if err != nil {
		return nil, err
	}
	for _, broker := range c.Brokers {
		if strings.HasPrefix(broker, "http://") || strings.HasPrefix(broker, "https://") {
			return nil, Usage("%s is the address of a console; this command needs that of a broker, host:port", broker)
		}
	}
	opts := []kgo.Opt{
		kgo.SeedBrokers(c.Brokers...),
		kgo.ClientID("oncelog"),
		kgo.SoftwareNameAndVersion(library.Own, "1"),
		kgo.RetryTimeout(c.Timeout),
		kgo.MetadataMinAge(250 * time.Millisecond), // the delay before a lost request is retried; 5 s by default
		kgo.RecordDeliveryTimeout(c.Timeout),
		kgo.DialTimeout(min(c.Timeout, max(c.Timeout/3, 5*time.Second))),
		kgo.RequestTimeoutOverhead(c.responseTime()), // after that, the client tries another broker
	}
	if c.chosen != "" {
		opts = append(opts, kgo.SeedBrokers(c.chosen))
	}
	if secure != nil {
		opts = append(opts, kgo.DialTLSConfig(secure))
	}
	if login != nil {
		opts = append(opts, kgo.SASL(login))
	}
	return opts, nil
}

// Access returns the TLS configuration and the SASL mechanism from the flags or, failing that, from the
// --command-config file. Each is nil if it is not configured.
func (c *ClientFlags) Access() (*tls.Config, sasl.Mechanism, error) {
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
func (c *ClientFlags) readFile() (*auth.Client, error) {
	if c.file == "" {
		return new(auth.Client), nil
	}
	properties, err := c.properties()
	if err != nil {
		return nil, err
	}
	configured, err := auth.ReadClient(properties, readKeyFile)
	if err != nil {
		return nil, Usage("--command-config %s: %w", c.file, err)
	}
	given := slices.ContainsFunc(c.FlagSets, func(f *pflag.FlagSet) bool { return f.Changed("brokers") })
	if len(configured.Bootstrap) > 0 && !given {
		c.Brokers = withoutListenerNames(configured.Bootstrap)
	}
	return configured, nil
}

// Addresses returns the bootstrap brokers, which the --command-config file may name.
func (c *ClientFlags) Addresses() ([]string, error) {
	_, err := c.readFile()
	return c.Brokers, err
}

// UseFile has the effect of --command-config with the named file, and returns the file's properties. The name may be empty.
func (c *ClientFlags) UseFile(name string) (map[string]string, error) {
	if c.file = name; name == "" {
		return nil, nil
	}
	return c.properties()
}

// properties returns the properties in the --command-config file, with the values of its config providers.
func (c *ClientFlags) properties() (map[string]string, error) {
	file, err := os.Open(c.file)
	if err != nil {
		return nil, Usage("--command-config: %w", err)
	}
	defer file.Close()
	properties, err := broker.ReadProperties(file)
	if err != nil {
		return nil, Usage("--command-config %s: %w", c.file, err)
	}
	if err := checkProviders(properties, os.Getenv("KAFKA_OPTS")); err != nil {
		return nil, Usage("--command-config %s: %w", c.file, err)
	}
	if properties, _, err = broker.ResolveProperties(properties, nil, os.Environ()); err != nil {
		return nil, Usage("--command-config %s: %w", c.file, err)
	}
	return properties, nil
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

func (c *ClientFlags) tlsConfig() (*tls.Config, error) {
	if !c.tls && c.ca == "" && c.cert == "" && !c.insecure {
		return nil, nil
	}
	config := &tls.Config{MinVersion: tls.VersionTLS12, InsecureSkipVerify: c.insecure}
	if c.ca != "" {
		pem, err := ReadPEM(c.ca)
		if err != nil {
			return nil, Usage("--tls-ca: %w", err)
		}
		config.RootCAs = x509.NewCertPool()
		if !config.RootCAs.AppendCertsFromPEM(pem) {
			return nil, Usage("--tls-ca %s holds no PEM certificate", c.ca)
		}
	}
	if c.cert != "" {
		chain, err := ReadPEM(c.cert)
		if err != nil {
			return nil, Usage("--tls-cert: %w", err)
		}
		key, err := ReadPEM(c.key)
		if err != nil {
			return nil, Usage("--tls-key: %w", err)
		}
		pair, err := tls.X509KeyPair(chain, key)
		if err != nil {
			return nil, Usage("--tls-cert and --tls-key: %w", err)
		}
		config.Certificates = []tls.Certificate{pair}
	}
	return config, nil
}

// maxKeyFile bounds a file of certificates or keys, in bytes. All public CAs together need about 250 KB.
const maxKeyFile = 64 << 20

func readKeyFile(name string) ([]byte, error) { return textfile.ReadFile(name, maxKeyFile) }

// ReadPEM reads a file of certificates or keys and returns it as plain UTF-8. A byte-order mark would hide the first PEM block.
func ReadPEM(name string) ([]byte, error) {
	content, err := readKeyFile(name)
	if err != nil {
		return nil, err
	}
	text, err := textfile.Clean(content)
	if err != nil {
		return nil, fmt.Errorf("%s: %w", name, err)
	}
	return text, nil
}

func (c *ClientFlags) sasl() (sasl.Mechanism, error) {
	if c.saslName == "" {
		return nil, nil
	}
	if c.user == "" || c.password == "" {
		return nil, Usage("--sasl-mechanism %s needs --sasl-user and --sasl-password-file", c.saslName)
	}
	password, err := FirstLine(c.password)
	if err != nil {
		return nil, Usage("--sasl-password-file: %w", err)
	}
	login := mechanismOf(&auth.Client{Mechanism: strings.ToUpper(c.saslName), User: c.user, Password: password})
	if login == nil || strings.EqualFold(c.saslName, auth.OAuthBearer) {
		return nil, Usage("--sasl-mechanism must be PLAIN, SCRAM-SHA-256 or SCRAM-SHA-512, not %q; for OAUTHBEARER use --command-config",
			c.saslName)
	}
	return login, nil
}

// UseBrokers records the brokers of a command that connects without Dial, for the advice if none of them responds.
func (a *App) UseBrokers(brokers []string) {
	a.Client.Brokers = brokers
	a.triedBrokers.Store(true)
}

// Dial creates a Kafka client from the flags and the extra options, and pings a broker, so that a wrong address or
// login is reported immediately.
func (a *App) Dial(ctx context.Context, extra ...kgo.Opt) (*kgo.Client, error) {
	opts, err := a.Client.Options()
	if err != nil {
		return nil, err
	}
	a.triedBrokers.Store(true)
	client, err := kgo.NewClient(slices.Concat(opts, extra, []kgo.Opt{kgo.WithHooks(&a.dials, &a.responses, &a.Requests)})...)
	if err != nil {
		return nil, Usage("%w", err)
	}
	pinging, cancel := context.WithTimeout(ctx, a.Client.Timeout)
	defer cancel()
	if err := client.Ping(pinging); err != nil {
		client.Close()
		if a.isOutOfTime(ctx) {
			return nil, &exitError{ExitUnreachable, errOutOfTime}
		}
		return nil, a.connectionError(err)
	}
	a.reached.Store(&opts)
	return client, nil
}

// ForChanges returns the client option of a command that changes something. Without it, the client takes a connection that
// ends at its first request for a missing login, and gives up, although the change may be made. Dial has checked the login.
func ForChanges() kgo.Opt { return kgo.AlwaysRetryEOF() }

// connectionError returns the error of a command whose first request has failed with err.
func (a *App) connectionError(err error) error {
	if errors.Is(err, kerr.SaslAuthenticationFailed) || errors.Is(err, kerr.UnsupportedSaslMechanism) {
		return Failed(ExitFailed, "%s rejects the login: %w", strings.Join(a.Client.Brokers, ","), err)
	}
	return &exitError{ExitUnreachable, fmt.Errorf("%w: %w", errNoBroker, err)}
}

// RunWithAdmin returns a cobra RunE function that connects to the cluster and calls do with an admin client and the
// command's arguments. It is for commands that change something.
func (a *App) RunWithAdmin(do func(context.Context, *kadm.Client, []string) error) func(*cobra.Command, []string) error {
	return func(cmd *cobra.Command, args []string) error {
		return a.Admin(cmd.Context(), func(ctx context.Context, admin *kadm.Client) error { return do(ctx, admin, args) }, ForChanges())
	}
}

// RunWithClient returns a cobra RunE function that connects to the cluster and calls do with a client and the command's arguments.
func (a *App) RunWithClient(do func(context.Context, *kgo.Client, []string) error, extra ...kgo.Opt) func(*cobra.Command, []string) error {
	return func(cmd *cobra.Command, args []string) error {
		return a.Connected(cmd.Context(), func(ctx context.Context, client *kgo.Client) error { return do(ctx, client, args) }, extra...)
	}
}

// Admin connects to the cluster and calls do with an admin client, bounded by --timeout.
func (a *App) Admin(ctx context.Context, do func(context.Context, *kadm.Client) error, extra ...kgo.Opt) error {
	return a.Connected(ctx, func(ctx context.Context, client *kgo.Client) error { return do(ctx, a.AdminOf(client)) }, extra...)
}

// AdminOf returns an admin client whose requests end on the broker shortly before --timeout.
func (a *App) AdminOf(client *kgo.Client) *kadm.Client {
	admin := kadm.NewClient(client)
	// so that the broker responds before the client gives up
	admin.SetTimeoutMillis(int32((a.Client.Timeout - min(a.Client.Timeout/10, time.Second)).Milliseconds()))
	return admin
}

// Connected connects to the cluster, calls do with the client and a context that is bounded by --timeout, and closes the client.
func (a *App) Connected(ctx context.Context, do func(context.Context, *kgo.Client) error, extra ...kgo.Opt) error {
	client, err := a.Dial(ctx, extra...)
	if err != nil {
		return err
	}
	defer client.Close()
	ctx, cancel := context.WithTimeout(ctx, a.Client.Timeout)
	defer cancel()
	err = do(ctx, client)
	var shards *kadm.ShardErrors
	if errors.As(err, &shards) && len(shards.Errs) > 0 {
		return fmt.Errorf("%s: %w", shards.Name, shards.Errs[0].Err)
	}
	return err
}

// checkProviders returns an error if a client's properties name a config provider that the Java option
// org.apache.kafka.automatic.config.providers in options does not allow. Client files may come from other people.
// Source: AbstractConfig.automaticConfigProvidersFilter.
func checkProviders(properties map[string]string, options string) error {
	const option = "-Dorg.apache.kafka.automatic.config.providers="
	for one := range strings.FieldsSeq(options) {
		allowed, ok := strings.CutPrefix(one, option)
		for name, class := range properties {
			if ok && strings.HasPrefix(name, "config.providers.") && strings.HasSuffix(name, ".class") && !slices.Contains(strings.Split(allowed, ","), class) {
				return fmt.Errorf("%s: KAFKA_OPTS allows only %s%s", name, option, allowed)
			}
		}
	}
	return nil
}
