package broker

import (
	"cmp"
	"context"
	"io"
	"log/slog"
	"net"

	"github.com/oncelog/oncelog/broker/internal/settings"
	"github.com/oncelog/oncelog/internal/freeport"
	"github.com/oncelog/oncelog/internal/pagelookup"
	"github.com/oncelog/oncelog/log/vfs"
	"github.com/oncelog/oncelog/protocol/event"
)

// A Config configures the broker that Open starts. Its zero value is a durable broker with Kafka's defaults that
// listens on localhost:9092 and uses the operating system's file system.
type Config struct {
	// Properties holds settings under Kafka's names, as in server.properties. Missing settings have their defaults, and
	// unknown names are logged as a warning.
	Properties map[string]string

	// Providers are the config providers with which ResolveProperties has already replaced the placeholders in Properties.
	// Requests can set further placeholders. If nil, Open replaces the placeholders itself, and environment variables have
	// no value.
	Providers *ConfigProviders

	// Features sets the finalized levels of features that should differ from the newest: transaction.version 0, 1 or 2,
	// group.version 0 or 1, or share.version 0, 1 or 2.
	Features map[string]int16

	// APIMax caps the highest version that the broker advertises, by API key.
	APIMax map[int16]int16

	// FS is the file system for all data. If nil, vfs.OS is used.
	FS vfs.FS

	// Listen opens a listener, and Dial opens a connection. If nil, those of package net are used.
	Listen func(network, address string) (net.Listener, error)
	Dial   func(ctx context.Context, network, address string) (net.Conn, error)

	// HoldTransaction, if not nil, is called before the marker of a decided transaction is written to a partition and,
	// with topic "", before the transaction is completed. The step waits until it returns. It must return when ctx is
	// done.
	HoldTransaction func(ctx context.Context, transactionalID, topic string, partition int32)

	// ClientsWait makes the broker hold all client requests until WhileClientsWait has been called and has returned, for at most 30 s.
	ClientsWait bool

	// Logger logs changes of state. If nil, nothing is logged.
	Logger *slog.Logger

	// Events records the broker's events. Several brokers may share one ring. If nil, the broker creates its own if
	// oncelog.events is set, and otherwise records none.
	Events *event.Ring

	// Forwarded reports whether a connection arrived through a mapped port of the container that the broker runs in. The
	// broker advertises localhost to such a client, unless advertised.listeners has another host, because the container's
	// own address may not work from outside. If nil, no connection is forwarded.
	Forwarded func(local, remote net.Addr) bool

	// AdvertisedHost and AdvertisedPort, if not zero, replace the host and the port that advertised.listeners=auto would advertise.
	AdvertisedHost string
	AdvertisedPort int32

	// Pages is set by the oncelog program, whose commands ask the broker for the address of its page. If nil, they try the
	// default port.
	Pages *pagelookup.List
}

// WithDefaults returns a copy of c with defaults for FS, Logger, Listen and Dial where they are nil.
func (c Config) WithDefaults() Config {
	c.FS = cmp.Or(c.FS, vfs.OS)
	c.Logger = cmp.Or(c.Logger, slog.New(slog.DiscardHandler))
	if c.Listen == nil {
		c.Listen = freeport.ListenAt
	}
	if c.Dial == nil {
		c.Dial = new(net.Dialer).DialContext
	}
	return c
}

// providers returns c.Providers as the type of package settings.
func (c *Config) providers() *settings.Providers { return (*settings.Providers)(c.Providers) }

// ConfigProviders supply the values of placeholders in settings. A nil *ConfigProviders has no providers, so ${...} is plain text.
type ConfigProviders settings.Providers

// ResolveProperties returns properties with placeholders, such as ${file:/run/kafka:password}, replaced by values from
// the providers that config.providers names. It also returns these providers, which read from files and environ. Values
// are not searched for further placeholders. The providers' own settings are omitted from the result.
//
// A placeholder without a value is an error, unless there are no providers. Errors never quote a value. Source:
// AbstractConfig.resolveConfigVariables.
func ResolveProperties(properties map[string]string, files vfs.FS, environ []string) (map[string]string, *ConfigProviders, error) {
	resolved, providers, err := settings.ResolveProperties(properties, files, environ)
	return resolved, (*ConfigProviders)(providers), err
}

// ReadProperties parses a server.properties file as java.util.Properties.load does, but in UTF-8. A setting in another
// encoding is an error; a comment is not. Placeholders in values are left for ResolveProperties.
func ReadProperties(r io.Reader) (map[string]string, error) {
	return settings.ReadProperties(r)
}

// FormatProperty returns a name=value line, without a line break, that ReadProperties and Java parse as this setting.
// The line is ASCII, because Java reads such files as Latin-1.
func FormatProperty(name, value string) string {
	return settings.FormatProperty(name, value)
}

// EnvProperties extracts settings from environment variables (NAME=value) by the rule of Kafka's container image: the
// prefix KAFKA_ is removed, _ becomes a dot, __ an underscore and ___ a dash.
func EnvProperties(environ []string) map[string]string {
	return settings.EnvProperties(environ)
}

// IsSecret reports whether the value of a broker setting must never be shown, because it is a password or a key, or
// because this release does not know the setting.
func IsSecret(name string) bool {
	return settings.IsSecret(name)
}

// IsTopicConfig reports whether the broker has a topic config of this name.
func IsTopicConfig(name string) bool {
	return settings.IsTopicConfig(name)
}

// IsGroupConfig reports whether the broker has a group config of this name.
func IsGroupConfig(name string) bool {
	return settings.IsGroupConfig(name)
}

// RequestableConfig returns a value with the same effect that a request can set for a config of a topic or group.
func RequestableConfig(name, value string) string { return settings.Requestable(name, value) }
