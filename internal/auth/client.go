package auth

import (
	"cmp"
	"context"
	"crypto/tls"
	"encoding/base64"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"maps"
	"net/http"
	"net/url"
	"slices"
	"strings"
	"time"
)

// A Client holds the settings with which a client connects and logs in.
type Client struct {
	Bootstrap []string
	TLS       *tls.Config // nil without TLS
	Mechanism string      // empty without SASL
	User      string
	Password  string
	Token     func(context.Context) (string, error) // for OAUTHBEARER

	// RegistryUser is the login for a schema registry, as user:password. If it is empty, the credentials in the registry's
	// URL are used.
	RegistryUser string // basic.auth.user.info
	// SharesLogin is set if the login for the brokers is also sent to any schema registry.
	SharesLogin bool // basic.auth.credentials.source=SASL_INHERIT
}

// librdkafkaNames maps librdkafka's property names to Java's.
var librdkafkaNames = map[string]string{
	"metadata.broker.list": "bootstrap.servers", "sasl.mechanisms": "sasl.mechanism",
	"ssl.ca.location": "ssl.truststore.location", "ssl.ca.pem": "ssl.truststore.certificates",
	"ssl.certificate.pem": "ssl.keystore.certificate.chain", "ssl.key.pem": "ssl.keystore.key",
	"sasl.oauthbearer.client.id":     "sasl.oauthbearer.client.credentials.client.id",
	"sasl.oauthbearer.client.secret": "sasl.oauthbearer.client.credentials.client.secret",
}

// ReadClient returns the connection and login settings in a client's properties, which may use the names of Java's
// tools, such as kafka-console-consumer, or of librdkafka. It uses read for key and certificate files.
//
// Errors never quote a secret.
func ReadClient(properties map[string]string, read ReadFile) (*Client, error) {
	values := maps.Clone(properties)
	for theirs, name := range librdkafkaNames {
		if value, ok := properties[theirs]; ok {
			values[name] = value
		}
	}
	for file, name := range map[string]string{"ssl.certificate.location": "ssl.keystore.certificate.chain", "ssl.key.location": "ssl.keystore.key"} {
		if properties[file] == "" {
			continue
		}
		content, err := read(properties[file])
		if err != nil {
			return nil, fmt.Errorf("%s: %w", file, err)
		}
		values[name] = string(content)
	}
	if values["ssl.endpoint.identification.algorithm"] == "none" {
		values["ssl.endpoint.identification.algorithm"] = ""
	}
	s := ForClient(values)
	c := &Client{Bootstrap: s.list("bootstrap.servers"), RegistryUser: values["basic.auth.user.info"]}
	c.SharesLogin = values["basic.auth.credentials.source"] == "SASL_INHERIT"
	protocol := strings.ToUpper(cmp.Or(s.Get("security.protocol"), "PLAINTEXT"))
	if !slices.Contains([]string{"PLAINTEXT", "SSL", "SASL_PLAINTEXT", "SASL_SSL"}, protocol) {
		return nil, fmt.Errorf("security.protocol must be PLAINTEXT, SSL, SASL_PLAINTEXT or SASL_SSL, not %q", protocol)
	}
	var err error
	if strings.HasSuffix(protocol, "SSL") {
		if c.TLS, err = ClientTLS(s, read); err != nil {
			return nil, err
		}
		if strings.EqualFold(s.Get("enable.ssl.certificate.verification"), "false") {
			c.TLS.InsecureSkipVerify, c.TLS.VerifyConnection = true, nil
		}
	}
	if strings.HasPrefix(protocol, "SASL") {
		err = c.readLogin(s)
	}
	return c, err
}

// readLogin sets the SASL mechanism of c, and its credentials or token source, from the JAAS line or librdkafka's properties in s.
func (c *Client) readLogin(s Settings) (err error) {
	c.Mechanism = strings.ToUpper(s.Get("sasl.mechanism"))
	if !slices.Contains(mechanisms, c.Mechanism) {
		return fmt.Errorf("sasl.mechanism must be one of %s, not %q", strings.Join(mechanisms, ", "), c.Mechanism)
	}
	options := map[string]string{}
	if line := s.Get("sasl.jaas.config"); line != "" {
		module, err := oneModule(line)
		if err != nil {
			return err
		}
		options = module.options
	}
	if c.Mechanism == OAuthBearer {
		c.Token, err = tokenSource(s, options)
		return err
	}
	c.User, c.Password = cmp.Or(s.Get("sasl.username"), options["username"]), cmp.Or(s.Get("sasl.password"), options["password"])
	if c.User == "" || c.Password == "" {
		return fmt.Errorf("%s needs a user: set sasl.jaas.config with username= and password=, or sasl.username and sasl.password", c.Mechanism)
	}
	return nil
}

// tokenSource returns a function that obtains OAuth tokens: from a token endpoint with the client's credentials or, for
// tests, unsigned ones if the JAAS options have unsecuredLoginStringClaim_sub.
func tokenSource(s Settings, options map[string]string) (func(context.Context) (string, error), error) {
	if name := options["unsecuredLoginStringClaim_sub"]; name != "" {
		return func(context.Context) (string, error) { return unsignedToken(name, time.Now()), nil }, nil
	}
	const prefix = "sasl.oauthbearer."
	from := s.Get(prefix + "token.endpoint.url")
	id := cmp.Or(s.Get(prefix+"client.credentials.client.id"), options["clientId"])
	secret := cmp.Or(s.Get(prefix+"client.credentials.client.secret"), options["clientSecret"])
	scope := cmp.Or(s.Get(prefix+"scope"), options["scope"])
	if from == "" || id == "" {
		return nil, errors.New("OAUTHBEARER needs sasl.oauthbearer.token.endpoint.url, and clientId= and clientSecret= in sasl.jaas.config")
	}
	return func(ctx context.Context) (string, error) { return fetchToken(ctx, from, id, secret, scope) }, nil
}

// unsignedToken returns an unsigned JWT (algorithm none) for the subject name that is valid for an hour from now.
func unsignedToken(name string, now time.Time) string {
	claims, err := json.Marshal(map[string]any{"sub": name, "iat": now.Unix(), "exp": now.Add(time.Hour).Unix()})
	if err != nil {
		panic("auth: " + err.Error()) // a string and two numbers always encode
	}
	return base64.RawURLEncoding.EncodeToString([]byte(`{"alg":"none"}`)) + "." + base64.RawURLEncoding.EncodeToString(claims) + "."
}

// fetchToken requests an access token from the endpoint at the URL from, with the client credentials grant (RFC 6749, 4.4).
func fetchToken(ctx context.Context, from, id, secret, scope string) (_ string, err error) {
	form := url.Values{"grant_type": {"client_credentials"}}
	if scope != "" {
		form.Set("scope", scope)
	}
	request, err := http.NewRequestWithContext(ctx, http.MethodPost, from, strings.NewReader(form.Encode()))
	if err != nil {
		return "", err
	}
	request.Header.Set("Content-Type", "application/x-www-form-urlencoded")
	request.SetBasicAuth(url.QueryEscape(id), url.QueryEscape(secret))
	response, err := http.DefaultClient.Do(request)
	if err != nil {
		return "", err
	}
	defer func() { err = errors.Join(err, response.Body.Close()) }()
	var token struct {
		Access string `json:"access_token"`
		Error  string `json:"error"`
	}
	if err := json.NewDecoder(io.LimitReader(response.Body, 1<<20)).Decode(&token); err != nil || token.Access == "" {
		return "", fmt.Errorf("%s gave no token: %s %s", from, response.Status, token.Error)
	}
	return token.Access, nil
}
