package main

import (
	"context"
	"errors"
	"fmt"
	"os/exec"
	"path/filepath"
	"slices"
	"strings"
	"sync"
	"time"
)

// A role is what a service does, and when it starts.
type role string

const (
	member     role = "member"     // subscribes before the outage
	joiner     role = "joiner"     // waits in JoinGroup when the outage begins
	newcomer   role = "newcomer"   // subscribes during the outage
	assigner   role = "assigner"   // starts during the outage, with assign and a group id
	transactor role = "transactor" // writes one transaction after the other
)

// protocols has the group protocols of each client library.
var protocols = map[string][]string{
	"java": {"classic", "consumer"}, "librdkafka": {"classic", "consumer"},
	"aiokafka": {"classic"}, "kafka-python": {"classic"}, "sarama": {"classic"},
}

// rolesOf returns the roles that a library runs in a disruption. They can be none:
//
//   - kafka-python's transactors hang if they cannot connect to their coordinator, also on Kafka. Its
//     consumers raise an error when a connection closes.
//   - Sarama keeps sending its heartbeats to a coordinator that does not respond.
func rolesOf(library, disruption string) []role {
	switch library {
	case "kafka-python":
		if slices.Contains([]string{"kill", "pause", "restarts"}, disruption) {
			return nil
		}
		return []role{transactor}
	case "sarama":
		if disruption == "pause" {
			return nil
		}
		return []role{member, newcomer, transactor}
	}
	return []role{member, joiner, newcomer, assigner, transactor}
}

// A service is one consumer or transactional producer, with all that it has told its application.
type service struct {
	name    string // also its client id, and its group or transactional id; assigners share the group probeID
	library string
	role    role
	events  []event
}

// An event is a line that a service has printed.
type event struct {
	at     time.Time // when the line arrived
	what   string
	detail string

	// Of the event record.
	partition int
	offset    int64
	written   time.Time
}

// first returns the first event of a kind.
func (s service) first(what string) (event, bool) {
	if i := slices.IndexFunc(s.events, func(e event) bool { return e.what == what }); i >= 0 {
		return s.events[i], true
	}
	return event{}, false
}

// isInTransactionFor reports whether the service has been waiting for the result of a transaction for at least d.
func (s service) isInTransactionFor(d time.Duration) bool {
	last := len(s.events) - 1
	return last >= 0 && s.events[last].what == "began" && time.Since(s.events[last].at) >= d
}

// services runs Services.java, service_clients.py or ../interop/go/services for each library, with
// the arguments LIBRARY BOOTSTRAP TIMEOUT. TIMEOUT is the timeout of requests in milliseconds, or 0
// for the library's defaults. These programs read two commands:
//
//	start NAME ROLE PROTOCOL GROUP  starts a service
//	stop NAME                       lets it finish its commit, and close
//
// They print lines "NAME EVENT". Each service prints started, "failed ERROR" for each error that it gets, and done.
//
// A consumer reads the three partitions of orders, with auto.offset.reset=latest. It prints "record PARTITION OFFSET VALUE", and
// committed after the synchronous commit that follows each batch. An assigner commits nothing, and ends when it has a record of each
// partition. A transactor writes one record to payments in each transaction, and prints "began VALUE", and then "committed VALUE" or
// "aborted VALUE". If it cannot abort, it continues with a new producer.
// A member of Sarama prints "removed ID" when it finds that its coordinator has removed it.
type services struct {
	processes map[string]*clientProcess // by library

	mu     sync.Mutex // guards the fields below
	all    []*service
	byName map[string]*service
}

func startServices(ctx context.Context, c *cluster, libraries []string, timeout time.Duration) (*services, error) {
	s := &services{processes: map[string]*clientProcess{}, byName: map[string]*service{}}
	for _, library := range libraries {
		args, err := serviceCommand(ctx, c, library)
		if err != nil {
			return nil, errors.Join(err, s.kill(nil))
		}
		args = append(args, library, c.Bootstrap, fmt.Sprint(timeout.Milliseconds()))
		p, err := startClientProcess(ctx, c, library, args, s.note)
		if err != nil {
			return nil, errors.Join(err, s.kill(nil))
		}
		s.processes[library] = p
	}
	return s, nil
}

// serviceCommand returns the command that runs the services of a library. It builds that of Sarama,
// so that a run without Sarama need not compile it.
func serviceCommand(ctx context.Context, c *cluster, library string) ([]string, error) {
	switch library {
	case "java":
		return loggingJavaCommand(javaLogLevel+"=warn", javaLogLevel+".clients.consumer.internals=info", "Services"), nil
	case "sarama":
		program := filepath.Join(filepath.Dir(c.dir), "sarama")
		build := exec.CommandContext(ctx, "go", "build", "-C", "../interop/go", "-o", program, "./services")
		if output, err := build.CombinedOutput(); err != nil {
			return nil, fmt.Errorf("build the services of Sarama: %w: %s", err, output)
		}
		return []string{program}, nil
	}
	return []string{*python, "-B", "service_clients.py"}, nil
}

// kill ends the processes. Those of the libraries in stalled first add their stacks to their logs.
func (s *services) kill(stalled map[string]bool) (err error) {
	for library, p := range s.processes {
		err = errors.Join(err, p.kill(stalled[library]))
	}
	return err
}

// note adds a line of the output to the events of its service.
func (s *services) note(line string, now time.Time) error {
	name, rest, _ := strings.Cut(line, " ")
	e := event{at: now}
	e.what, e.detail, _ = strings.Cut(rest, " ")
	switch e.what {
	case "started", "began", "committed", "aborted", "removed", "failed", "done":
	case "record":
		var millis int64
		if _, err := fmt.Sscan(e.detail, &e.partition, &e.offset, &millis); err != nil || e.partition < 0 || e.partition >= partitions {
			return fmt.Errorf("it printed %q, which is no record of %s", line, ordersTopic)
		}
		e.written = time.UnixMilli(millis)
	default:
		return fmt.Errorf("it printed %q, which has no known event", line)
	}
	s.mu.Lock()
	defer s.mu.Unlock()
	one := s.byName[name]
	if one == nil {
		return fmt.Errorf("it printed %q, which is about no service", line)
	}
	one.events = append(one.events, e)
	return nil
}

// A launch is a service that is yet to start.
type launch struct {
	name, library string
	role          role
	protocol      string
}

// launches returns a service for each library that runs the role, and each of its protocols. Their
// names end with suffix.
func (t *serviceTrial) launches(r role, suffix any) (all []launch) {
	for _, library := range t.librariesWith(r) {
		for _, protocol := range protocols[library] {
			name := fmt.Sprintf("%s-%s-%s-%v", library, protocol, r, suffix)
			switch {
			case protocol != "classic" && (r == joiner || r == transactor):
				continue
			case r == transactor:
				name = fmt.Sprintf("%s-%s-%v", library, r, suffix)
			}
			all = append(all, launch{name, library, r, protocol})
		}
	}
	return all
}

func (s *services) start(all []launch) error {
	for _, l := range all {
		one := &service{name: l.name, library: l.library, role: l.role}
		s.mu.Lock()
		s.all, s.byName[l.name] = append(s.all, one), one
		s.mu.Unlock()
		group := l.name
		if l.role == assigner {
			group = probeID
		}
		if err := s.processes[l.library].command("start", l.name, l.role, l.protocol, group); err != nil {
			return err
		}
	}
	return nil
}

func (s *services) stop(all []launch) error {
	for _, l := range all {
		if err := s.processes[l.library].command("stop", l.name); err != nil {
			return err
		}
	}
	return nil
}

// results returns all services with their events so far, and an error if a process has stopped.
func (s *services) results() (all []service, err error) {
	for _, p := range s.processes {
		err = errors.Join(err, p.stopped())
	}
	s.mu.Lock()
	defer s.mu.Unlock()
	for _, one := range s.all {
		all = append(all, *one)
	}
	return all, err
}

// await waits until each of the services has printed an event.
func (s *services) await(ctx context.Context, all []launch, what string) error {
	for _, l := range all {
		err := waitFor(ctx, l.name+" prints "+what, func() (bool, error) {
			s.mu.Lock()
			defer s.mu.Unlock()
			_, ok := s.byName[l.name].first(what)
			return ok, s.processes[l.library].stopped()
		})
		if err != nil {
			return err
		}
	}
	return nil
}
