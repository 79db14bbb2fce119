//go:build unix

package e2e

import (
	"context"
	"crypto/tls"
	"crypto/x509"
	"fmt"
	"io"
	"net/http"
	"net/url"
	"os"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/sasl/plain"
)

// A devRun uses a running oncelog dev as the test packages do, with the TLS, the login and the token of its banner.
type devRun struct {
	*process
	t              *testing.T
	ctx            context.Context
	tls            *tls.Config // nil without --tls
	http           *http.Client
	console, token string // with --processes, the console of the banner's field http has the events of only one broker
}

func newDevRun(t *testing.T, p *process) *devRun {
	t.Helper()
	ctx, cancel := context.WithTimeout(t.Context(), hangs)
	t.Cleanup(cancel)
	r := &devRun{process: p, t: t, ctx: ctx}
	if file := p.Client["ssl.ca.location"]; file != "" {
		pem, err := os.ReadFile(file)
		r.check(err)
		r.tls = &tls.Config{RootCAs: x509.NewCertPool()}
		r.tls.RootCAs.AppendCertsFromPEM(pem)
	}
	r.http = &http.Client{Transport: &http.Transport{TLSClientConfig: r.tls.Clone(), DisableKeepAlives: true}}
	console, err := url.Parse(p.Console)
	r.check(err)
	r.console, r.token = "http://"+console.Host, console.Query().Get("token")
	return r
}

func (r *devRun) check(err error) {
	r.t.Helper()
	if err != nil {
		r.t.Fatalf("%v; the broker said:\n%s", err, r.errs)
	}
}

// client returns a Kafka client with the given client id.
func (r *devRun) client(id string, options ...kgo.Opt) *kgo.Client {
	r.t.Helper()
	options = append(options, kgo.SeedBrokers(strings.Split(r.Bootstrap, ",")...), kgo.ClientID(id))
	if r.tls != nil {
		options = append(options, kgo.DialTLSConfig(r.tls))
	}
	if user := r.Client["sasl.username"]; user != "" {
		options = append(options, kgo.SASL(plain.Auth{User: user, Pass: r.Client["sasl.password"]}.AsMechanism()))
	}
	client, err := kgo.NewClient(options...)
	r.check(err)
	r.t.Cleanup(client.Close)
	return client
}

// do sends an HTTP request, and returns the status and the body of the response.
func (r *devRun) do(method, address, body string, prepare func(*http.Request)) (int, string) {
	r.t.Helper()
	request, err := http.NewRequestWithContext(r.ctx, method, address, strings.NewReader(body))
	r.check(err)
	request.Header.Set("Content-Type", "application/json")
	prepare(request)
	response, err := r.http.Do(request)
	r.check(err)
	defer response.Body.Close()
	text, err := io.ReadAll(response.Body)
	r.check(err)
	return response.StatusCode, string(text)
}

// api returns the response to a request for the HTTP API, which must succeed.
func (r *devRun) api(method, path, body string) string {
	r.t.Helper()
	status, text := r.do(method, r.console+path, body, func(request *http.Request) {
		if r.token != "" {
			request.Header.Set("Authorization", "Bearer "+r.token)
		}
	})
	if status >= http.StatusMultipleChoices {
		r.t.Fatalf("%s %s: %d %s", method, path, status, text)
	}
	return text
}

// registry sends a request to the schema registry, which must respond with the status want.
func (r *devRun) registry(method, path, body string, want int) {
	r.t.Helper()
	status, text := r.do(method, r.SchemaRegistry+path, body, func(request *http.Request) {
		if user := r.Client["sasl.username"]; user != "" {
			request.SetBasicAuth(user, r.Client["sasl.password"])
		}
	})
	if status != want {
		r.t.Fatalf("%s %s: %d %s, want %d", method, path, status, text, want)
	}
}

func (r *devRun) register(subject, schema string, want int) {
	r.t.Helper()
	r.registry(http.MethodPost, "/subjects/"+subject+"/versions", fmt.Sprintf(`{"schema":%q}`, schema), want)
}

// failureText returns what a failed test prints that began at since. The zero time stands for the first test.
func (r *devRun) failureText(since time.Time) string {
	r.t.Helper()
	path := "/api/problems?format=text"
	if !since.IsZero() {
		path += fmt.Sprint("&since=", since.UnixMilli())
	}
	return r.api(http.MethodGet, path, "")
}

// command runs a command of oncelog against the brokers.
func (r *devRun) command(args ...string) (code int, out, errOut string) {
	r.t.Helper()
	if r.tls != nil || r.Client["sasl.username"] != "" {
		args = append(args, "--command-config", filepath.Join(r.LogDirs, "client.properties"))
	}
	return execute(r.t, "", append(args, "-b", r.Bootstrap)...)
}

// why returns all that oncelog why prints.
func (r *devRun) why() string {
	r.t.Helper()
	code, out, errOut := r.command("why")
	return fmt.Sprintf("exit %d\n%s%s", code, out, errOut)
}
