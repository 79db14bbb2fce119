package cli

import (
	"cmp"
	"net/http"
	"net/url"
	"os"
	"strings"

	"github.com/spf13/pflag"

	"github.com/oncelog/oncelog/cmd/oncelog/internal/local"
	"github.com/oncelog/oncelog/internal/auth"
	"github.com/oncelog/oncelog/internal/schema/serde"
)

// DefaultRegistry is the conventional address of a schema registry.
const DefaultRegistry = "localhost:8081"

// RegistryVariable is the environment variable with the URL of a schema registry.
const RegistryVariable = "SCHEMA_REGISTRY_URL"

// RegistryFlags holds the --schema-registry flag of client commands.
type RegistryFlags struct{ URL string }

// On adds --schema-registry to flags.
func (f *RegistryFlags) On(flags *pflag.FlagSet) {
	flags.StringVar(&f.URL, "schema-registry", "",
		"URL of the schema registry; none: use no schemas (default: "+RegistryVariable+", or that of the oncelog broker on this machine)")
}

// Schemas returns a client of the schema registry that the flag, the environment or a local oncelog broker names, in
// that order. It returns nil if there is none.
func (a *App) Schemas(f *RegistryFlags) (*serde.Client, error) {
	if _, err := a.Client.readFile(); err != nil { // it may name the brokers
		return nil, err
	}
	theirs := ""
	for _, b := range a.Client.Brokers {
		theirs = cmp.Or(theirs, registryOf(local.Localhost(b)))
	}
	found := cmp.Or(f.URL, os.Getenv(RegistryVariable), theirs)
	found, _, _ = strings.Cut(found, ",") // clients take a list
	at, err := url.Parse(found)
	isURL := err == nil && at.Host != "" && (at.Scheme == "http" || at.Scheme == "https")
	switch {
	case found == "" || found == "none":
		return nil, nil
	case !isURL && f.URL == "":
		return nil, nil // other programs use the variable too, and some accept mock://x
	case !isURL:
		// the value is not quoted, because it can contain a password
		return nil, Usage("--schema-registry must be a URL such as http://%s", DefaultRegistry)
	}
	client, err := a.Client.RegistryHTTPClient(at.Scheme+"://"+local.Localhost(at.Host) == theirs)
	return &serde.Client{URL: found, HTTP: client}, err
}

// RegistryHTTPClient returns the HTTP client for a schema registry. It sends the Kafka login only to the brokers' own registry
// (ofBrokers), unless the --command-config file says otherwise, because any other server could misuse the password.
func (c *ClientFlags) RegistryHTTPClient(ofBrokers bool) (*http.Client, error) {
	secure, _, err := c.Access()
	if err != nil {
		return nil, err
	}
	configured, err := c.readFile()
	if err != nil {
		return nil, err
	}
	user, password, given := strings.Cut(configured.RegistryUser, ":")
	login := &auth.Client{User: user, Password: password}
	if !given && (ofBrokers || configured.SharesLogin) {
		login = configured
	}
	if login == configured && c.saslName != "" {
		if password, err = FirstLine(c.password); err != nil {
			return nil, err
		}
		login = &auth.Client{User: c.user, Password: password}
	}
	if secure != nil && !ofBrokers { // --tls-insecure applies only to the brokers
		secure = secure.Clone()
		secure.InsecureSkipVerify = false
		secure.VerifyConnection = nil
	}
	return &http.Client{
		Timeout:   c.Timeout,
		Transport: loggedIn{login, &http.Transport{TLSClientConfig: secure}},
		// The login is for this server alone.
		CheckRedirect: func(*http.Request, []*http.Request) error { return http.ErrUseLastResponse },
	}, nil
}

// A loggedIn is an HTTP transport that adds a user and a password, or a token, to requests that have no credentials.
type loggedIn struct {
	login *auth.Client
	next  http.RoundTripper
}

func (t loggedIn) RoundTrip(r *http.Request) (*http.Response, error) {
	if r.Header.Get("Authorization") != "" {
		return t.next.RoundTrip(r)
	}
	r = r.Clone(r.Context())
	if t.login.User != "" {
		r.SetBasicAuth(t.login.User, t.login.Password)
	}
	if t.login.Token != nil {
		token, err := t.login.Token(r.Context())
		if err != nil {
			return nil, err
		}
		r.Header.Set("Authorization", "Bearer "+token)
	}
	return t.next.RoundTrip(r)
}
