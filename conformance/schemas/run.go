// Package schemas tests whether a schema registry responds like Confluent's.
//
// This package is part of oncelog's implementation; docs/guides/go.md lists the packages to use.
//
// Its rules cover what serializers and build tools rely on. Each names its source: the API reference, or a class of
// Confluent's registry 8.3.1. They are in rules.go, and those for each schema type are in levels.go.
package schemas

import (
	"bytes"
	"cmp"
	"context"
	"crypto/rand"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"net"
	"net/http"
	"net/url"
	"runtime"
	"slices"
	"strings"
	"time"

	"github.com/oncelog/oncelog/conformance"
)

// A Config specifies which registry to test, and how.
type Config struct {
	URL         string
	HTTP        *http.Client // must log in if the registry requires it
	Filter      []string     // rule ids or their leading parts; empty selects every rule
	AllowRemote bool         // allow a registry that is not on this machine
	Strict      bool         // a difference in a SHOULD rule fails
}

// A rule is one thing that clients rely on.
type rule struct {
	id, title, source string
	level             conformance.Level // "" means MUST
	check             func(*session)
}

// Prefix is the first part of every rule's id.
const Prefix = "registry"

// Cases returns the schema registry rules as conformance cases, for listing and filtering. Their Run is nil.
func Cases() []conformance.Case {
	var cases []conformance.Case
	for _, r := range slices.Concat(rules, levelRules()) {
		cases = append(cases, conformance.Case{
			ID: Prefix + "/" + r.id, Title: r.title, Requirement: r.source, Level: cmp.Or(r.level, conformance.Must),
		})
	}
	return cases
}

// Run tests a schema registry and returns the report. It creates its own subjects, named oncelog-..., and deletes them afterwards.
//
// Errors: conformance.ErrRemote, conformance.ErrConfig, and the error of a registry that does not respond.
func Run(ctx context.Context, c Config) (conformance.Report, error) {
	at, err := url.Parse(c.URL)
	if err != nil || at.Host == "" {
		return conformance.Report{}, fmt.Errorf("%w: the registry must be a URL such as http://localhost:8081", conformance.ErrConfig)
	}
	if !c.AllowRemote {
		address := net.JoinHostPort(at.Hostname(), cmp.Or(at.Port(), "80"))
		if err := conformance.Local(ctx, address); err != nil {
			return conformance.Report{}, err
		}
	}
	cases, err := conformance.Select(Cases(), c.Filter)
	if err != nil {
		return conformance.Report{}, err
	}
	run := strings.ToLower(rand.Text()[:8])
	report := conformance.Report{
		Schema: conformance.SchemaVersion, Suite: conformance.Version, Run: run, Started: time.Now().UTC(),
		Target: conformance.Target{Addresses: []string{at.Redacted()}},
	}
	if _, err := c.do(ctx, http.MethodGet, "/subjects", nil); err != nil {
		return conformance.Report{}, err
	}
	for _, one := range cases {
		report.Results = append(report.Results, c.judge(ctx, run, one))
	}
	report.Seconds = time.Since(report.Started).Seconds()
	return report, ctx.Err()
}

// judge runs the conformance case one against the schema registry, deletes the subjects that it created, and returns
// the result. run identifies this run of the suite and is part of the subject names.
func (c *Config) judge(ctx context.Context, run string, one conformance.Case) conformance.Result {
	result := conformance.Result{
		ID: one.ID, Title: one.Title, Requirement: one.Requirement, Level: one.Level, Verdict: conformance.Pass, Runs: 1,
	}
	if ctx.Err() != nil {
		result.Verdict = conformance.Skip
		result.NotRun = true
		return result
	}
	started := time.Now()
	s := &session{ctx: ctx, config: c, subject: "oncelog-" + run + "-" + strings.ReplaceAll(one.ID, "/", "-")}
	all := slices.Concat(rules, levelRules())
	at := slices.IndexFunc(all, func(r rule) bool { return Prefix+"/"+r.id == one.ID })
	done := make(chan struct{})
	go func() { // a fatal check exits this goroutine
		defer close(done)
		all[at].check(s)
	}()
	<-done
	s.cleanUp()
	result.Seconds = time.Since(started).Seconds()
	result.Checks = s.checks
	if slices.ContainsFunc(s.checks, func(check conformance.Check) bool { return !check.OK }) {
		result.Verdict = conformance.Fail
		result.Differed = 1
		if one.Level != conformance.Must && !c.Strict {
			result.Verdict = conformance.Note
		}
	}
	return result
}

// A session is the state of one run of a rule.
type session struct {
	ctx     context.Context
	config  *Config
	subject string // unique; the session also owns all names that start with it
	used    []string
	checks  []conformance.Check
}

// A reply is a response of the registry.
type reply struct {
	status int
	kind   string // the media type
	text   string
	body   any // decoded JSON, or the text if it is not JSON
}

// maxReply limits a response, in bytes.
const maxReply = 16 << 20

// do sends an HTTP request to the schema registry and returns its response, whatever the status. A string body is sent
// unchanged; any other non-nil body is encoded as JSON.
func (c *Config) do(ctx context.Context, method, path string, body any) (*reply, error) {
	content, isText := body.(string)
	if !isText && body != nil {
		text, err := json.Marshal(body)
		if err != nil {
			return nil, err
		}
		content = string(text)
	}
	r, err := http.NewRequestWithContext(ctx, method, strings.TrimSuffix(c.URL, "/")+path, strings.NewReader(content))
	if err != nil {
		return nil, err
	}
	if body != nil {
		r.Header.Set("Content-Type", "application/vnd.schemaregistry.v1+json")
	}
	response, err := c.HTTP.Do(r)
	if err != nil {
		return nil, fmt.Errorf("the schema registry does not respond: %w", err)
	}
	defer response.Body.Close()
	text, err := io.ReadAll(io.LimitReader(response.Body, maxReply))
	if err != nil {
		return nil, err
	}
	resp := &reply{status: response.StatusCode, kind: response.Header.Get("Content-Type"), text: string(text)}
	decoder := json.NewDecoder(bytes.NewReader(text))
	decoder.UseNumber()
	if err := decoder.Decode(&resp.body); err != nil && !errors.Is(err, io.EOF) {
		resp.body = resp.text
	}
	return resp, nil
}

// do sends an HTTP request to the schema registry and returns its response. If there is none, it records a failed check
// and ends the current conformance case by exiting the goroutine.
func (s *session) do(method, path string, body any) *reply {
	resp, err := s.config.do(s.ctx, method, path, body)
	if err != nil {
		s.expect(method+" "+path, err, "an answer")
		runtime.Goexit()
	}
	return resp
}

// expect records a check named what, which passes if got and want are equal when formatted with fmt.Sprint.
func (s *session) expect(what string, got, want any) {
	g, w := fmt.Sprint(got), fmt.Sprint(want)
	s.checks = append(s.checks, conformance.Check{What: what, Want: w, Got: g, OK: g == w})
}

// refused records a check named what: that r has the schema registry error code code, and the HTTP status given by its
// first three digits. It also accepts the status alone as the error code, as older versions send it.
func (s *session) refused(what string, r *reply, code int) {
	got, status := fmt.Sprint(r.field("error_code")), code/100
	if got == fmt.Sprint(status) {
		code = status
	}
	s.expect(what, fmt.Sprintf("%d %s", r.status, got), fmt.Sprintf("%d %d", status, code))
}

// field returns the named field of the response's JSON object, or nil if there is none.
func (r *reply) field(name string) any {
	object, _ := r.body.(map[string]any)
	return object[name]
}

// versions returns the schema registry's URL path for the versions of the subject s.subject+addition, and remembers
// that subject for cleanup.
func (s *session) versions(addition string) string {
	name := s.subject + addition
	if !slices.Contains(s.used, name) {
		s.used = append(s.used, name)
	}
	return "/subjects/" + url.PathEscape(name) + "/versions"
}

// A requestBody is the body of a request about a schema.
type requestBody map[string]any

func avro(schema string) requestBody { return requestBody{"schema": schema} }

// register registers a schema under the subject s.subject+addition and returns its id. If the registry rejects it, the
// current conformance case ends as failed.
func (s *session) register(addition string, schema requestBody) any {
	r := s.do(http.MethodPost, s.versions(addition), schema)
	if r.status != http.StatusOK {
		s.expect("register "+fmt.Sprint(schema["schema"]), fmt.Sprint(r.status, " ", r.text), http.StatusOK)
		runtime.Goexit()
	}
	return r.field("id")
}

// cleanUp permanently deletes the schema registry subjects that s used, with their mode and config, in reverse order of
// use, so that referenced subjects go last.
func (s *session) cleanUp() {
	ctx := context.WithoutCancel(s.ctx)
	for _, name := range slices.Backward(s.used) {
		path := "/subjects/" + url.PathEscape(name)
		for _, one := range []struct{ method, path string }{
			{http.MethodDelete, "/mode/" + url.PathEscape(name)}, {http.MethodDelete, "/config/" + url.PathEscape(name)},
			{http.MethodDelete, path}, {http.MethodDelete, path + "?permanent=true"},
		} {
			if _, err := s.config.do(ctx, one.method, one.path, nil); err != nil {
				return // the registry is gone; the next rule reports that
			}
		}
	}
}
