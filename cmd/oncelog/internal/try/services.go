package try

import (
	"context"
	"errors"
	"fmt"
	"net"
	"slices"
	"strings"
	"sync/atomic"

	"github.com/oncelog/oncelog/cmd/oncelog/internal/try/config"
	"github.com/oncelog/oncelog/cmd/oncelog/internal/try/internal/relay"
	"github.com/oncelog/oncelog/cmd/oncelog/internal/try/match"
	"github.com/oncelog/oncelog/cmd/oncelog/internal/try/plan"
	"github.com/oncelog/oncelog/cmd/oncelog/internal/try/story"
	"github.com/oncelog/oncelog/cmd/oncelog/internal/try/verdict"
)

// A service is the relay or mock HTTP server that one instance reaches through a variable of --uses or --calls.
type service struct {
	name, value string // of the variable
	listener    *relay.Listener
	close       func() error
	errorStatus atomic.Int32 // if not 0, each call gets this status
}

// openServices starts, for the program instance p, a TCP relay to each service of --uses and a mock HTTP service for
// each variable of --calls.
func (t *trial) openServices(p *program, m *match.Matcher) error {
	for i := range t.settings.Services {
		s, err := t.openRelay(p.number, &t.settings.Services[i], m)
		if err != nil {
			return fmt.Errorf("listen for %s: %w", t.settings.Services[i].Name, err)
		}
		p.services = append(p.services, s)
	}
	for _, name := range t.settings.Calls {
		s, err := t.openCalls(p.number, name, m)
		if err != nil {
			return fmt.Errorf("listen for %s: %w", name, err)
		}
		p.services = append(p.services, s)
	}
	return nil
}

func (t *trial) openRelay(program int, u *config.Use, m *match.Matcher) (*service, error) {
	traffic, faults := t.cluster.traffic, t.cluster.serviceFaults
	r, err := relay.Open(relay.Config{
		Server:  u.Address.Server(),
		Secrets: t.settings.Secrets.Texts(),
		Record: func(data []byte) string {
			key, _ := m.Find(string(data))
			return key
		},
		Begin: func(step relay.Step) relay.Exchange {
			if step.Encrypted {
				traffic.noteEncrypted(u.Name)
			}
			l := &story.Line{Program: program, API: story.APIRequest, Service: u.Name, Word: step.Word, Record: step.Record}
			l.Target = t.settings.Secrets.Hide(step.Table)
			return traffic.begin(l, step.Repeated).count(faults)
		},
	})
	if err != nil {
		return nil, err
	}
	return &service{name: u.Name, value: u.Address.WithLocalPort(r.Port()), listener: r.Listener, close: r.Close}, nil
}

// awaitServiceError waits until the program gets the error for the write that the injection has hit. If the server
// responds in another way, the failure has not happened.
func (t *trial) awaitServiceError(ctx context.Context, _ *program, in *injection) error {
	traffic := t.cluster.traffic
	failed := traffic.watch((*story.Line).GotServiceError)
	if traffic.any((*story.Line).GotServiceError) {
		return nil
	}
	if came, err := waitFor(ctx, retryTime, failed); came || err != nil {
		return err
	}
	t.failure.happened = false
	return fmt.Errorf("%w: %s did not respond with the error", errUnplanned, in.Step.Service)
}

// withholdLoss leaves r unjudged if its only harm is that records are missing which the program wrote to another table
// after an error of its database, and --effects does not name that table. The relay cannot see whether they are stored there.
func (t *trial) withholdLoss(r *verdict.Run, lines []story.Line) {
	if r.Failure.Act != plan.ServiceError || r.Failure.Handler.API != "" || r.Stops != nil {
		return
	}
	var lost []string
	for _, w := range r.Effects {
		if len(w.Binding().Doubled)+len(w.Aborted)+len(w.Differs) > 0 {
			return
		}
		lost = append(lost, w.Lost...)
	}
	table := t.learned.FallbackTable(lines, lost)
	name := strings.ToLower(table[strings.LastIndex(table, ".")+1:]) // without its schema
	if table == "" || story.Mentions(strings.ToLower(strings.Join(t.settings.Effects, " ")), name) {
		return
	}
	r.Outcome, r.Effects, r.Causes, r.FallbackTable = verdict.Untried, nil, nil, table
	r.Problem = "the program then wrote the record to the table " + table + ", which --effects does not name"
}

func (t *traffic) noteEncrypted(service string) {
	t.mu.Lock()
	defer t.mu.Unlock()
	if !slices.Contains(t.encrypted, service) {
		t.encrypted = append(t.encrypted, service)
	}
}

// encryptedServices returns the services to which a program has connected with TLS.
func (t *traffic) encryptedServices() []string {
	t.mu.Lock()
	defer t.mu.Unlock()
	return slices.Clone(t.encrypted)
}

// checkServices dials each server that a variable of --uses names, and returns an error if one accepts no connection.
func checkServices(s *config.Settings, ctx context.Context) error {
	dialer := net.Dialer{Timeout: downtime}
	for _, u := range s.Services {
		conn, err := dialer.DialContext(ctx, "tcp", u.Address.Server())
		if err == nil {
			err = conn.Close()
		}
		if err != nil {
			return fmt.Errorf("--uses %s: %w. Start the service first", u.Name, err)
		}
	}
	return nil
}

// close closes the Kafka proxy, relays and mock services of the program instance. Requests that they still hold are lost.
func (p *program) close() error {
	errs := []error{p.proxy.Close()}
	for _, s := range p.services {
		errs = append(errs, s.close())
	}
	return errors.Join(errs...)
}

func (p *program) service(name string) *service {
	return p.services[slices.IndexFunc(p.services, func(s *service) bool { return s.name == name })]
}
