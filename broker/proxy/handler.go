package proxy

import (
	"cmp"
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"net/http"
	"strconv"
	"time"

	"github.com/oncelog/oncelog/broker/fault"
	"github.com/oncelog/oncelog/internal/exactjson"
	"github.com/oncelog/oncelog/internal/notes"
)

// Handler returns the control API, with which programs add rules, wait for their hits and watch the traffic:
//
//	GET    /api/faults            the active rules
//	POST   /api/faults            {"rule": "drop api=Produce"} adds one; with ?test=true, only one that a test may use
//	DELETE /api/faults            removes all
//	DELETE /api/faults/ID         removes one
//	POST   /api/faults/ID/next    ends its oldest lasting fault, or releases its oldest held request
//	POST   /api/faults/ID/end     ends it with its test; fails if its fault has tested nothing. With ?early=true, the test goes on
//	GET    /api/faults/ID/hits    its hits; ?wait=N&timeout=10s waits until there are N
//	GET    /api/hits              the hits of all rules
//	GET    /api/monitor           messages that match ?match=, one JSON object a line
//
// It does no access control: the caller must wrap it, for example with Guard.
func (p *Proxy) Handler() http.Handler {
	h, mux := handler{p}, http.NewServeMux()
	mux.HandleFunc("GET /api/faults", h.list)
	mux.HandleFunc("POST /api/faults", h.add)
	mux.HandleFunc("DELETE /api/faults", h.clear)
	mux.HandleFunc("DELETE /api/faults/{id}", h.remove)
	mux.HandleFunc("POST /api/faults/{id}/next", h.next)
	mux.HandleFunc("POST /api/faults/{id}/end", h.end)
	mux.HandleFunc("GET /api/faults/{id}/hits", h.hits)
	mux.HandleFunc("GET /api/hits", h.hits)
	mux.HandleFunc("GET /api/monitor", h.monitor)
	return mux
}

type handler struct{ *Proxy }

func (h handler) writeJSON(w http.ResponseWriter, status int, value any) {
	w.Header().Set("Content-Type", "application/json")
	w.WriteHeader(status)
	if err := json.NewEncoder(w).Encode(value); err != nil {
		h.logger.Info("a client of the control port has disconnected", "error", err)
	}
}

// boolParameter returns a parameter of the query, which is false by default. If that is not valid, it responds with an error.
func boolParameter(w http.ResponseWriter, r *http.Request, name string) (value, ok bool) {
	value, err := strconv.ParseBool(cmp.Or(r.URL.Query().Get(name), "false"))
	if err != nil {
		http.Error(w, name+"= must be true or false", http.StatusBadRequest)
	}
	return value, err == nil
}

// Rules is the response of GET /api/faults.
type Rules struct {
	Rules []fault.Standing `json:"rules"`
}

func (h handler) list(w http.ResponseWriter, _ *http.Request) {
	h.writeJSON(w, http.StatusOK, Rules{h.faults.List()})
}

// A NewRule is the request of POST /api/faults and, with the ID, its response.
type NewRule struct {
	ID      string `json:"id,omitempty"`
	Rule    string `json:"rule"`
	Outcome string `json:"outcome,omitempty"` // the result of an immediate rule
}

func (h handler) add(w http.ResponseWriter, r *http.Request) {
	isOfTest, ok := boolParameter(w, r, "test")
	if !ok {
		return
	}
	var one NewRule
	err := exactjson.DecodeBody(r, 8*fault.MaxRule, &one)
	if err == nil && one != (NewRule{Rule: one.Rule}) {
		err = errors.New("only a response can have id and outcome")
	}
	if err != nil {
		http.Error(w, `send a rule in JSON, such as {"rule": "drop api=Produce"}: `+err.Error(), http.StatusBadRequest)
		return
	}
	rule, err := fault.Parse(one.Rule)
	if err == nil {
		err = h.config.Check(rule)
	}
	if err == nil && isOfTest {
		err = rule.CheckForTest()
	}
	if err != nil {
		http.Error(w, err.Error(), http.StatusBadRequest)
		return
	}
	rule.Fast = r.URL.Query().Get("fast") == "true" // for the buttons of the console
	id, err := h.faults.Add(rule)
	if err == nil && rule.AtOnce() {
		one.Outcome, err = h.outcome(r.Context(), id)
	}
	if err != nil {
		http.Error(w, err.Error(), http.StatusConflict)
		return
	}
	h.writeJSON(w, http.StatusCreated, NewRule{id, rule.String(), one.Outcome})
}

// outcome waits until the fault rule id, which needs no request, has fired, and returns the description of what it did.
// If the fault failed, it removes the rule and returns an error.
func (h handler) outcome(ctx context.Context, id string) (string, error) {
	if err := h.faults.Wait(ctx, id, 1); err != nil {
		return "", err
	}
	hits := h.faults.Hits(id)
	switch {
	case len(hits) == 0: // newer hits have displaced it
		return "", nil
	case hits[0].Failed:
		return "", errors.Join(errors.New(hits[0].Outcome), h.faults.Remove(id))
	}
	return hits[0].Outcome, nil
}

func (h handler) clear(w http.ResponseWriter, r *http.Request) {
	h.faults.Clear()
	h.list(w, r)
}

func (h handler) remove(w http.ResponseWriter, r *http.Request) {
	if err := h.faults.Remove(r.PathValue("id")); err != nil {
		http.Error(w, err.Error(), http.StatusNotFound)
		return
	}
	h.list(w, r)
}

func (h handler) next(w http.ResponseWriter, r *http.Request) {
	switch err := h.faults.Next(r.PathValue("id")); {
	case errors.Is(err, fault.ErrNoRule):
		http.Error(w, err.Error(), http.StatusNotFound)
	case err != nil:
		http.Error(w, err.Error(), http.StatusConflict)
	default:
		h.list(w, r)
	}
}

// endTime bounds how long the faults of a rule may take to end, for example until a killed broker runs again.
const endTime = 30 * time.Second

// end can be repeated. A test that goes on sends early=true, and repeats the request at its end for
// the verdicts that can still change: a client may connect or write after an outage.
func (h handler) end(w http.ResponseWriter, r *http.Request) {
	early, ok := boolParameter(w, r, "early")
	if !ok {
		return
	}
	ctx, cancel := context.WithTimeout(r.Context(), endTime)
	defer cancel()
	id := r.PathValue("id")
	finish := h.faults.Finish
	if early {
		finish = h.faults.FinishEarly
	}
	err := finish(ctx, id)
	if errors.Is(err, fault.ErrNoRule) {
		http.Error(w, err.Error(), http.StatusNotFound)
		return
	}
	var doubts []string
	if err != nil || !early {
		doubts, err = h.faults.Judge(id, err, h.clients.Load() == 0)
	}
	if err != nil {
		http.Error(w, err.Error(), http.StatusConflict)
		return
	}
	for _, note := range doubts {
		notes.Add(w.Header(), note)
	}
	h.list(w, r)
}

// Hits is the response of GET /api/hits.
type Hits struct {
	Hits []fault.Hit `json:"hits"`
}

// maxWait bounds how long a caller may wait for hits.
const maxWait = 10 * time.Minute

func (h handler) hits(w http.ResponseWriter, r *http.Request) {
	id := r.PathValue("id")
	if wait := r.FormValue("wait"); wait != "" && id != "" {
		n, err := strconv.ParseInt(wait, 10, 64)
		timeout := 30 * time.Second
		if err == nil && r.FormValue("timeout") != "" {
			timeout, err = time.ParseDuration(r.FormValue("timeout"))
		}
		if err != nil || n < 1 || timeout <= 0 || timeout > maxWait {
			http.Error(w, fmt.Sprintf("wait= must be 1 or more, and timeout= at most %v", maxWait), http.StatusBadRequest)
			return
		}
		ctx, cancel := context.WithTimeout(r.Context(), timeout)
		defer cancel()
		switch err := h.faults.Wait(ctx, id, n); {
		case errors.Is(err, fault.ErrNoRule):
			http.Error(w, err.Error(), http.StatusNotFound)
			return
		case err != nil:
			http.Error(w, err.Error(), http.StatusRequestTimeout)
			return
		}
	}
	hits := h.faults.Hits(id)
	if hits == nil {
		hits = []fault.Hit{}
	}
	h.writeJSON(w, http.StatusOK, Hits{hits})
}

// monitorWrite is the write timeout for a monitor's line, so that a stalled monitor frees its slot.
const monitorWrite = 10 * time.Second

func (h handler) monitor(w http.ResponseWriter, r *http.Request) {
	match, err := fault.ParseMatch(r.FormValue("match"))
	if err != nil {
		http.Error(w, err.Error(), http.StatusBadRequest)
		return
	}
	watcher, err := h.Watch(match)
	if err != nil {
		http.Error(w, err.Error(), http.StatusServiceUnavailable)
		return
	}
	defer h.Unwatch(watcher)
	w.Header().Set("Content-Type", "application/x-ndjson")
	out, lines := http.NewResponseController(w), json.NewEncoder(w)
	err = out.Flush() // signals to the client that it is watching
	for err == nil {
		var told Told
		if told, err = watcher.Next(r.Context()); err != nil {
			return // the client has gone
		}
		told.Text = told.Line()
		if err = out.SetWriteDeadline(time.Now().Add(monitorWrite)); err != nil {
			break
		}
		if err = lines.Encode(told); err == nil {
			err = out.Flush()
		}
	}
	h.logger.Info("a monitor has disconnected", "error", err)
}
