package service

import (
	"context"
	"crypto/rand"
	"encoding/json/jsontext"
	"encoding/json/v2"
	"errors"
	"fmt"
	"io"
	"net/http"
	"strconv"
	"sync"
	"time"

	"github.com/oncelog/oncelog/internal/exactjson"
	"github.com/oncelog/oncelog/internal/notes"
)

// maxBodyBytes limits the body of a request.
const maxBodyBytes = 1 << 20

// A NewProgram is the body of POST /api/services.
type NewProgram struct {
	Name string `json:"name"` // for messages; the broker never runs it
}

// A Message is a line of the response to POST /api/services. The first has the ID and the addresses, and each later one an order.
type Message struct {
	ID string `json:"id,omitempty"`
	*Addresses
	Do Order `json:"do,omitempty"`
}

// An Outcome is the body of POST /api/rounds/{id}.
type Outcome struct {
	Error *string `json:"error,omitzero"` // of the last send or check, even if its text is empty; nil if that has succeeded
}

type handler struct {
	h         *Harness
	addresses func() Addresses
	refusal   error // why there can be no rounds, or nil

	mu       sync.Mutex // guards the fields below
	programs map[string]*Program
	roundsID string
	rounds   *Rounds
}

// Handler returns an HTTP handler for the following requests. addresses returns those that services connect to. hasProxy is whether
// their requests meet the fault rules.
//
//	GET    /api/services       returns the Status of each program
//	POST   /api/services       attaches a program until the connection ends, and responds with a Message on each line
//	PUT    /api/services/{id}  takes the Status of its process
//	DELETE /api/services/{id}  detaches it
//	POST   /api/rounds         takes Options, begins each_fault, and returns the first Instruction
//	POST   /api/rounds/{id}    takes the Outcome of an instruction, and returns the next
//	DELETE /api/rounds/{id}    ends each_fault early
//
// No request has a command to run.
func (h *Harness) Handler(addresses func() Addresses, hasProxy bool) http.Handler {
	s := &handler{h: h, addresses: addresses, programs: map[string]*Program{}}
	if !hasProxy {
		s.refusal = errors.New("each_fault needs faults: start the broker with oncelog dev --faults")
	}
	mux := http.NewServeMux()
	mux.HandleFunc("GET /api/services", serve(s.list))
	mux.HandleFunc("POST /api/services", serve(s.attach))
	mux.HandleFunc("PUT /api/services/{id}", serve(s.report))
	mux.HandleFunc("DELETE /api/services/{id}", serve(s.detach))
	mux.HandleFunc("POST /api/rounds", serve(s.begin))
	mux.HandleFunc("POST /api/rounds/{id}", serve(s.next))
	mux.HandleFunc("DELETE /api/rounds/{id}", serve(s.end))
	return mux
}

// serve returns a handler that decodes the body of a request, which may be empty, and responds with the error of respond as JSON.
func serve[Body any](respond func(http.ResponseWriter, *http.Request, Body) error) http.HandlerFunc {
	return func(w http.ResponseWriter, r *http.Request) {
		body, err := decode[Body](r)
		code := http.StatusBadRequest
		if err == nil {
			err = respond(w, r, body)
			code = http.StatusConflict
		}
		if err != nil {
			w.Header().Set("Content-Type", "application/json")
			w.WriteHeader(code)
			_ = writeLine(w, map[string]string{"error": err.Error()}) // the client has gone if this fails
		}
	}
}

// writeLine writes a value as one line of JSON.
func writeLine(w io.Writer, value any) error {
	return json.MarshalEncode(jsontext.NewEncoder(w, jsontext.AllowInvalidUTF8(true)), value)
}

// decode reads the whole body, after which the server notices the end of the connection. A misspelled "error" must not turn a failed
// check into a passed one. But a message that a test has cut within a character must not hide its failure.
func decode[Body any](r *http.Request) (body Body, err error) {
	err = exactjson.DecodeBody(r, maxBodyBytes, &body, jsontext.AllowInvalidUTF8(true))
	if errors.Is(err, exactjson.ErrNoBody) {
		return body, nil
	}
	return body, err
}

func (s *handler) list(w http.ResponseWriter, _ *http.Request, _ struct{}) error {
	var all []Status
	s.h.mu.Lock()
	for _, p := range s.h.programs {
		all = append(all, p.status)
	}
	s.h.mu.Unlock()
	w.Header().Set("Content-Type", "application/json")
	_ = writeLine(w, all) // the client has gone if this fails
	return nil
}

func (s *handler) attach(w http.ResponseWriter, r *http.Request, body NewProgram) error {
	p, err := s.h.Attach(body.Name)
	if err != nil {
		return err
	}
	id := rand.Text()
	s.mu.Lock()
	s.programs[id] = p
	s.mu.Unlock()
	defer func() {
		s.mu.Lock()
		_, hasVanished := s.programs[id]
		delete(s.programs, id)
		s.mu.Unlock()
		if hasVanished {
			p.vanish(r.Context())
		}
	}()
	w.Header().Set("Content-Type", "application/jsonl")
	message := Message{ID: id, Addresses: new(s.addresses())}
	for writeLine(w, message) == nil && http.NewResponseController(w).Flush() == nil {
		select {
		case order := <-p.Orders():
			message = Message{Do: order}
		case <-r.Context().Done():
			return nil
		}
	}
	return nil // the client has gone
}

// vanish detaches a program whose owner has gone without a word, as when it is killed.
func (p *Program) vanish(ctx context.Context) {
	_ = p.Detach(context.WithoutCancel(ctx)) // nobody is left to be told; its members then wait for their sessions to end
}

var errNoProgram = errors.New("the broker knows no such service")

func (s *handler) report(w http.ResponseWriter, r *http.Request, status Status) error {
	s.mu.Lock()
	p := s.programs[r.PathValue("id")]
	s.mu.Unlock()
	if p == nil {
		return errNoProgram
	}
	p.Report(status)
	w.WriteHeader(http.StatusNoContent)
	return nil
}

func (s *handler) detach(w http.ResponseWriter, r *http.Request, _ struct{}) error {
	s.mu.Lock()
	p := s.programs[r.PathValue("id")]
	delete(s.programs, r.PathValue("id"))
	s.mu.Unlock()
	if p == nil {
		return errNoProgram
	}
	if err := p.Detach(r.Context()); err != nil {
		return err
	}
	w.WriteHeader(http.StatusNoContent)
	return nil
}

func (s *handler) begin(w http.ResponseWriter, r *http.Request, options Options) error {
	if s.refusal != nil {
		return s.refusal
	}
	ctx, cancel := context.WithTimeout(r.Context(), requestTime)
	defer cancel()
	rounds, err := s.h.Begin(ctx, options)
	if err != nil {
		return err
	}
	id := rand.Text()
	s.mu.Lock()
	s.roundsID = id
	s.rounds = rounds
	s.mu.Unlock()
	return instruct(w, r, id, rounds, nil)
}

// roundsOf returns the rounds that the path of a request names, or nil.
func (s *handler) roundsOf(r *http.Request) *Rounds {
	s.mu.Lock()
	defer s.mu.Unlock()
	if r.PathValue("id") != s.roundsID {
		return nil
	}
	return s.rounds
}

func (s *handler) next(w http.ResponseWriter, r *http.Request, outcome Outcome) error {
	rounds := s.roundsOf(r)
	if rounds == nil {
		return errOver
	}
	var problem error
	if outcome.Error != nil {
		problem = errors.New(*outcome.Error)
	}
	return instruct(w, r, r.PathValue("id"), rounds, problem)
}

// instruct responds with the next instruction. It ends the rounds after the last, and if the client has gone.
func instruct(w http.ResponseWriter, r *http.Request, id string, rounds *Rounds, problem error) error {
	next, err := rounds.Next(r.Context(), problem)
	if err != nil || next.Do == Pass || next.Do == Fail {
		ctx, cancel := context.WithTimeout(context.WithoutCancel(r.Context()), requestTime)
		defer cancel()
		err = errors.Join(err, rounds.End(ctx))
	}
	if err != nil {
		return err
	}
	for _, note := range next.Notes {
		notes.Add(w.Header(), note)
	}
	next.ID = id
	w.Header().Set("Content-Type", "application/json")
	_ = writeLine(w, next) // the client has gone if this fails
	return nil
}

func (s *handler) end(w http.ResponseWriter, r *http.Request, _ struct{}) error {
	if rounds := s.roundsOf(r); rounds != nil {
		if err := rounds.End(r.Context()); err != nil {
			return err
		}
	}
	w.WriteHeader(http.StatusNoContent)
	return nil
}

// WithoutReported returns a handler of GET /api/problems whose text is ReportedText if a report of each_fault explains the period.
func (h *Harness) WithoutReported(problems http.Handler) http.Handler {
	return http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		since, _ := strconv.ParseInt(r.FormValue("since"), 10, 64) // without a number, the period has no beginning
		if r.FormValue("format") != "text" || !h.HasReported(time.UnixMilli(since)) {
			problems.ServeHTTP(w, r)
			return
		}
		w.Header().Set("Content-Type", "text/plain; charset=utf-8")
		_, _ = fmt.Fprintln(w, ReportedText) // the client has gone if this fails
	})
}
