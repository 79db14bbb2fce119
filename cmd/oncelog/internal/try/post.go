package try

import (
	"bufio"
	"bytes"
	"cmp"
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"net"
	"net/http"
	"net/url"
	"strconv"
	"strings"
	"sync"
	"time"

	"github.com/twmb/franz-go/pkg/kgo"

	"github.com/oncelog/oncelog/broker/fault"
	"github.com/oncelog/oncelog/cmd/oncelog/internal/try/config"
	"github.com/oncelog/oncelog/cmd/oncelog/internal/try/story"
)

const (
	// postService is the service of the lines and steps of --post.
	postService = "--post"
	// postInterval is the pause before a record is posted again.
	postInterval = 100 * time.Millisecond
	// refusalTime is how long a program may reject a record in a run without a failure. Frameworks open their port before
	// they are ready.
	refusalTime = 10 * time.Second
	// conflictTime is how long 409 may mean that an earlier request is still being processed.
	conflictTime = time.Second
	// maxQuoted is how much of a response's body an error quotes.
	maxQuoted = 300
)

// A poster posts the input records to the program one after the other, each until it is accepted.
type poster struct {
	url     *url.URL
	traffic *traffic
	faults  *fault.Set
	cancel  context.CancelFunc
	done    chan struct{}

	mu       sync.Mutex // guards the fields below
	program  int        // the instance that has the port
	accepted int        // records
	refusal  string     // the last non-2xx response for the current record
	since    time.Time  // of the first such response
}

// openPoster starts a goroutine that posts the input to the URL of --post. It fails if another process listens on the
// port, because that process would get the records.
func (t *trial) openPoster(ctx context.Context) error {
	target := t.settings.Post
	if strings.Contains(target, config.PortPlaceholder) {
		var err error
		if t.port, err = t.cluster.programPorts.Port(); err != nil {
			return err
		}
		target = strings.ReplaceAll(target, config.PortPlaceholder, strconv.Itoa(t.port))
	}
	to, err := url.Parse(target)
	if err != nil {
		return fmt.Errorf("--post: %w", err)
	}
	p := &poster{url: to, traffic: t.cluster.traffic, faults: t.cluster.serviceFaults, done: make(chan struct{})}
	if conn, err := p.dial(ctx); err == nil {
		return errors.Join(fmt.Errorf("--post: another process listens on %s. Stop it, or use another port", to.Host), conn.Close())
	}
	ctx, p.cancel = context.WithCancel(ctx)
	t.poster = p
	go p.run(ctx, t.input)
	return nil
}

func (p *poster) dial(ctx context.Context) (net.Conn, error) {
	return new(net.Dialer).DialContext(ctx, "tcp", net.JoinHostPort(p.url.Hostname(), cmp.Or(p.url.Port(), "80")))
}

func (p *poster) run(ctx context.Context, input []*kgo.Record) {
	defer close(p.done)
	for i, r := range input {
		key := fmt.Sprintf("oncelog-try-%d", i+1) // the same in each attempt, and different for each record
		for reached := 0; ; {
			accepted, sent := p.attempt(ctx, r, key, reached > 0)
			if accepted {
				break
			}
			if sent {
				reached++
			}
			if _, err := waitFor(ctx, postInterval, nil); err != nil {
				return
			}
		}
		p.mu.Lock()
		p.accepted++
		p.refusal = ""
		p.mu.Unlock()
	}
}

// attempt posts r once with the Idempotency-Key key, on a new connection, so that nothing retries it unseen. It reports
// whether the program accepted the record, and whether a connection was established. If repeated is true, a persistent
// 409 also counts as accepted: the program claims to have the record.
func (p *poster) attempt(ctx context.Context, r *kgo.Record, key string, repeated bool) (accepted, sent bool) {
	conn, err := p.dial(ctx)
	if err != nil { // the program does not listen yet
		return false, false
	}
	defer conn.Close()
	defer context.AfterFunc(ctx, func() { _ = conn.Close() })() // ends the wait for the response
	p.mu.Lock()
	line := &story.Line{Program: p.program, API: story.APIPost, Service: postService, Word: http.MethodPost,
		Record: story.Identity(r.Key, r.Value)}
	p.mu.Unlock()
	x := p.traffic.begin(line, false)
	status, body, err := roundTrip(conn, p.request(r, key))
	if err != nil {
		x.end(false, "")
		p.refuse(err.Error())
		return false, true
	}
	if status/100 == 2 {
		return x.count(p.faults).Respond(ctx), true
	}
	refusedFor := p.refuse(strings.TrimSpace(fmt.Sprintf("%d %s %s", status, http.StatusText(status), body)))
	x.end(true, strconv.Itoa(status))
	return status == http.StatusConflict && repeated && refusedFor > conflictTime && p.traffic.mayHaveGot(line.Record), true
}

func (p *poster) request(r *kgo.Record, key string) *http.Request {
	header := http.Header{"Idempotency-Key": {key}, "Content-Type": {"text/plain; charset=utf-8"}, "User-Agent": {story.OwnClient}}
	if json.Valid(r.Value) {
		header.Set("Content-Type", "application/json")
	}
	for _, h := range r.Headers {
		header.Set(h.Key, string(h.Value))
	}
	return &http.Request{
		Method: http.MethodPost, URL: p.url, Header: header, Close: true,
		Body: io.NopCloser(bytes.NewReader(r.Value)), ContentLength: int64(len(r.Value)),
	}
}

// roundTrip sends request on conn and returns the response's status and, unless it is 2xx, the beginning of its body.
func roundTrip(conn net.Conn, request *http.Request) (status int, body string, err error) {
	if err := request.Write(conn); err != nil {
		return 0, "", err
	}
	response, err := http.ReadResponse(bufio.NewReader(conn), request)
	if err != nil {
		return 0, "", err
	}
	if response.StatusCode/100 == 2 { // a client may rely on it immediately, so the failure must not wait for the body
		return response.StatusCode, "", nil
	}
	text, _ := io.ReadAll(io.LimitReader(response.Body, maxQuoted)) // the status says enough if the body is cut off
	return response.StatusCode, string(text), nil
}

// mayHaveGot reports whether an earlier POST of record may have been processed although oncelog saw no 2xx: its
// response was lost or missing, or was a 5xx.
func (t *traffic) mayHaveGot(record string) bool {
	return t.any(func(l *story.Line) bool {
		return l.API == story.APIPost && l.Record == record && (l.Act != "" || !l.OK()) && (len(l.Codes) == 0 || l.Codes[0] >= "500")
	})
}

// refuse records why the program did not accept a posted record, and returns the time since that record first failed.
func (p *poster) refuse(why string) time.Duration {
	p.mu.Lock()
	defer p.mu.Unlock()
	if p.refusal == "" {
		p.since = time.Now()
	}
	p.refusal = why
	return time.Since(p.since)
}

// state returns the number of posted records that the program has accepted, and why and for how long it has rejected the next one.
func (p *poster) state() (accepted int, refusal string, refusedFor time.Duration) {
	p.mu.Lock()
	defer p.mu.Unlock()
	if p.refusal == "" {
		return p.accepted, "", 0
	}
	return p.accepted, p.refusal, time.Since(p.since)
}

// setProgram sets the number of the program instance to which the next POST requests are attributed in the request log.
func (p *poster) setProgram(number int) {
	p.mu.Lock()
	defer p.mu.Unlock()
	p.program = number
}

func (p *poster) close() {
	p.cancel()
	<-p.done
}

// posted reports whether the program has accepted all input of --post, or needs none.
func (t *trial) posted() bool {
	if t.poster == nil {
		return true
	}
	accepted, _, _ := t.poster.state()
	return accepted == len(t.input)
}

// checkPosts returns an error if, in the baseline run, the program has rejected a posted record for refusalTime.
func (t *trial) checkPosts() error {
	if t.poster == nil || t.learned != nil {
		return nil
	}
	accepted, refusal, refusedFor := t.poster.state()
	if refusedFor < refusalTime {
		return nil
	}
	r := t.input[accepted]
	return &programError{fmt.Sprintf("it did not accept %s at %s: %s. Check the URL, or give other records with --data",
		story.InLine(story.Identity(r.Key, r.Value)), t.poster.url, story.InLine(t.settings.Secrets.Hide(refusal)))}
}
