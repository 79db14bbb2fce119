// Package web serves demos to the console page. It lists them, and plays one at a time, streaming its steps as server-sent events.
package web

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"net/http"
	"strings"
	"sync"
	"sync/atomic"
	"time"

	"github.com/oncelog/oncelog/broker/proxy"
	"github.com/oncelog/oncelog/cmd/oncelog/internal/demo"
	"github.com/oncelog/oncelog/protocol/event"
	"github.com/oncelog/oncelog/protocol/memnet"
)

// A stage plays demos on the brokers of this process, so that the user can watch them on the page. Demos that need more
// brokers, or faults that these brokers do not offer, start their own. So do all demos while a broker is not healthy.
type stage struct {
	brokers []string
	access  demo.Access
	inside  proxy.Inside    // injects faults into the brokers; nil without --faults
	events  *event.Ring     // of the brokers
	healthy func() bool     // reports whether no broker is down, paused or isolated
	network *memnet.Network // replaces TCP in tests
	playing atomic.Pointer[reader]

	lessonsMu sync.Mutex
	lessons   map[string]demo.Topic // the newest topic of each name that a lesson has created
}

// A Demo is a demo as the page lists it.
type Demo struct {
	demo.Demo
	Here       bool `json:"here"`    // it plays on the brokers that the console shows
	Playing    bool `json:"playing"` // it is playing now, so no demo can start
	SceneCount int  `json:"scene_count"`
}

// Handler returns the HTTP handler that lists, plays and controls the demos, on the given brokers where possible:
//
//	GET    /api/demos             lists them
//	POST   /api/demos/{name}      plays one, and streams its steps as server-sent events. ?pace=slow pauses
//	                              after each explanation, fast does not, and step waits for the next route
//	POST   /api/demos/{name}/next continues after the explanation with the number ?step=N
//	POST   /api/demos/{name}/stop ends it, and responds when another one can start
//	GET    /api/demos/topics      lists the topics and groups that demos and lessons have left
//	PUT    /api/demos/topics      adds the topic ?name=, which a lesson has created, to that list
//	DELETE /api/demos/topics      deletes the part of that list that is in the body; without one, those of demos
//
// healthy reports whether none of the brokers is down, paused or isolated.
func Handler(brokers []string, access demo.Access, inside proxy.Inside, events *event.Ring, healthy func() bool) http.Handler {
	s, mux := &stage{brokers: brokers, access: access, inside: inside, events: events, healthy: healthy}, http.NewServeMux()
	s.lessons = map[string]demo.Topic{}
	mux.HandleFunc("GET /api/demos", s.list)
	mux.HandleFunc("POST /api/demos/{name}", s.play)
	mux.HandleFunc("POST /api/demos/{name}/next", s.next)
	mux.HandleFunc("POST /api/demos/{name}/stop", s.stop)
	mux.HandleFunc("GET /api/demos/topics", s.withCleaner(s.listLeftovers))
	mux.HandleFunc("PUT /api/demos/topics", s.withCleaner(s.addLessonTopic))
	mux.HandleFunc("DELETE /api/demos/topics", s.withCleaner(s.clean))
	return mux
}

func (s *stage) here(d *demo.Demo) bool {
	return (d.Anywhere() || s.inside != nil && len(d.Needs.Users) == 0) && d.Needs.Brokers <= len(s.brokers) && s.healthy()
}

func (s *stage) list(w http.ResponseWriter, _ *http.Request) {
	all, playing := []Demo{}, s.playing.Load()
	for _, d := range demo.All() {
		all = append(all, Demo{Demo: d, Here: s.here(&d), Playing: playing != nil && playing.demo == d.Name, SceneCount: len(d.Scenes)})
	}
	w.Header().Set("Content-Type", "application/json")
	_ = json.NewEncoder(w).Encode(all) // fails only if the client has disconnected
}

// play handles a request to run a demo, and streams its steps as server-sent events. The demo ends if the client
// disconnects. Its topics are kept for inspection.
func (s *stage) play(w http.ResponseWriter, r *http.Request) {
	d, err := demo.Find(r.PathValue("name"))
	if err != nil {
		http.Error(w, err.Error(), http.StatusNotFound)
		return
	}
	ctx, stop := context.WithCancel(r.Context())
	defer stop()
	follower := &reader{demo: d.Name, stop: stop, moved: make(chan struct{}, 1), ended: make(chan struct{})}
	options := demo.Options{Keep: true, Network: s.network}
	switch pace := r.FormValue("pace"); pace {
	case "", "slow":
		options.Pace = demo.Slow
	case "step":
		options.Pace = follower.wait
	case "fast":
	default:
		http.Error(w, fmt.Sprintf("pace must be slow, fast or step, not %q", pace), http.StatusBadRequest)
		return
	}
	if s.here(&d) {
		options.Against, options.Access = strings.Join(s.brokers, ","), s.access
		options.Inside, options.Events = s.inside, s.events
	}
	if !s.playing.CompareAndSwap(nil, follower) {
		http.Error(w, "another demo is playing: stop it, or wait for its end", http.StatusConflict)
		return
	}
	defer close(follower.ended)
	defer s.playing.Store(nil)
	w.Header().Set("Content-Type", "text/event-stream")
	writeStep := stepWriter(w)
	options.Steps = func(step demo.Step) {
		if step.Kind == demo.Explains {
			follower.explained.Store(int64(step.N))
		}
		writeStep(step)
	}
	result, err := demo.Run(ctx, d.Name, options)
	renewDeadline(w) // for the end of the response: the demo may have waited for its user since the last step
	if ctx.Err() != nil {
		return // the demo was stopped, or the client disconnected
	}
	for _, why := range result.Failed {
		err = errors.Join(err, errors.New(why))
	}
	if err != nil {
		writeStep(demo.Step{Time: time.Now(), Demo: d.Name, Kind: Failed, What: err.Error()})
	}
}

// Failed is the kind of the last step of a demo that had an error or an unexpected outcome.
const Failed demo.Kind = "failed"

// stepTime is the write timeout for sending one step.
const stepTime = 10 * time.Second

// renewDeadline allows stepTime for the next writes to w.
func renewDeadline(w http.ResponseWriter) {
	_ = http.NewResponseController(w).SetWriteDeadline(time.Now().Add(stepTime)) // not every writer supports it
}

// stepWriter returns a function that writes a step of a demo's narration to w as a server-sent event. It ignores write
// errors, because the request's context ends the demo when the client disconnects.
func stepWriter(w http.ResponseWriter) func(demo.Step) {
	control := http.NewResponseController(w)
	return func(step demo.Step) {
		line, err := json.Marshal(step)
		if err != nil {
			panic(err) // text and numbers can always be written
		}
		renewDeadline(w)
		_, _ = fmt.Fprintf(w, "data: %s\n\n", line)
		_ = control.Flush()
	}
}
