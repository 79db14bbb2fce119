package web

import (
	"encoding/json"
	"errors"
	"fmt"
	"maps"
	"net/http"
	"slices"
	"strings"

	"github.com/oncelog/oncelog/cmd/oncelog/internal/demo"
	"github.com/oncelog/oncelog/internal/exactjson"
)

// maxList limits the body of a request to delete topics.
const maxList = 1 << 20

// withCleaner returns a handler that calls serve with a cleaner of its own, and reports an error of the brokers.
func (s *stage) withCleaner(serve func(http.ResponseWriter, *http.Request, demo.Cleaner) error) http.HandlerFunc {
	return func(w http.ResponseWriter, r *http.Request) {
		cleaner, err := demo.NewCleaner(s.brokers, s.access)
		if err == nil {
			defer cleaner.Close()
			err = serve(w, r, cleaner)
		}
		if errors.Is(err, demo.ErrOutdated) {
			http.Error(w, err.Error(), http.StatusPreconditionFailed)
		} else if err != nil {
			http.Error(w, err.Error(), http.StatusBadGateway)
		}
	}
}

// addLessonTopic remembers that a lesson has created a topic. Its name cannot show that, because users may choose it too.
func (s *stage) addLessonTopic(w http.ResponseWriter, r *http.Request, cleaner demo.Cleaner) error {
	name := r.URL.Query().Get("name")
	if !strings.HasPrefix(name, "lesson-") {
		http.Error(w, "name must be the topic of a lesson, such as lesson-acks", http.StatusBadRequest)
		return nil
	}
	topic, err := cleaner.Find(r.Context(), name)
	if err != nil {
		return fmt.Errorf("find topic %s: %w", name, err)
	}
	s.lessonsMu.Lock()
	s.lessons[name] = topic
	s.lessonsMu.Unlock()
	w.WriteHeader(http.StatusNoContent)
	return nil
}

func (s *stage) lessonTopics() []demo.Topic {
	s.lessonsMu.Lock()
	defer s.lessonsMu.Unlock()
	return slices.Collect(maps.Values(s.lessons))
}

func (s *stage) listLeftovers(w http.ResponseWriter, r *http.Request, cleaner demo.Cleaner) error {
	left, err := cleaner.List(r.Context(), s.lessonTopics())
	if err != nil {
		return err
	}
	w.Header().Set("Content-Type", "application/json")
	_ = json.NewEncoder(w).Encode(left) // fails only if the client has disconnected
	return nil
}

// clean deletes the leftovers that the body lists or, without a body, those of demos. It fails while a demo is running.
func (s *stage) clean(w http.ResponseWriter, r *http.Request, cleaner demo.Cleaner) error {
	if playing := s.playing.Load(); playing != nil {
		http.Error(w, "demo "+playing.demo+" plays: stop it first", http.StatusConflict)
		return nil
	}
	var chosen *demo.Leftovers
	var lessons []demo.Topic
	if err := exactjson.DecodeBody(r, maxList, &chosen); err != nil && err != exactjson.ErrNoBody {
		why := fmt.Sprintf("the body must be a list of GET /api/demos/topics, of at most %d bytes: %v", maxList, err)
		http.Error(w, why, http.StatusBadRequest)
		return nil
	}
	if chosen != nil {
		lessons = s.lessonTopics()
	}
	left, err := cleaner.List(r.Context(), lessons)
	if err != nil {
		return err
	}
	if chosen == nil {
		chosen = &left
	}
	if err := cleaner.Clean(r.Context(), *chosen, left); err != nil {
		return err
	}
	w.WriteHeader(http.StatusNoContent)
	return nil
}
