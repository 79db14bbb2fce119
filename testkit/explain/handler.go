package explain

import (
	"context"
	"encoding/json"
	"fmt"
	"net/http"
	"time"

	"github.com/twmb/franz-go/pkg/kgo"

	"github.com/oncelog/oncelog/protocol/event"
	"github.com/oncelog/oncelog/testkit/internal/snapshot"
)

const (
	// maxQuestions is the maximum number of questions in one request.
	maxQuestions = 500
	// answerTime is the timeout for the broker requests that answer them.
	answerTime = 3 * time.Second
	// maxConcurrent is how many requests are handled concurrently. Each holds a copy of the events and a fetch response.
	maxConcurrent = 4
)

// Handler returns the handler for GET /api/why. For a query such as ?about=orders:0@6&about=event:24, it responds with
// a JSON array of one Answer per question. options configure the connection to the cluster; events may be nil.
func Handler(options []kgo.Opt, events *event.Ring) http.Handler {
	semaphore := make(chan struct{}, maxConcurrent)
	return http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		questions, err := questionsOf(r)
		if err != nil {
			http.Error(w, err.Error(), http.StatusBadRequest)
			return
		}
		select {
		case semaphore <- struct{}{}:
			defer func() { <-semaphore }()
		case <-r.Context().Done():
			return
		}
		client, err := newClient(options)
		if err != nil {
			http.Error(w, err.Error(), http.StatusInternalServerError)
			return
		}
		defer client.Close()
		ctx, cancel := context.WithTimeout(r.Context(), answerTime)
		defer cancel()
		answers := Ask(ctx, client, events.Kept(), questions)
		w.Header().Set("Content-Type", "application/json")
		_ = json.NewEncoder(w).Encode(answers) // fails only if the client has disconnected
	})
}

func newClient(options []kgo.Opt) (*kgo.Client, error) {
	return kgo.NewClient(append([]kgo.Opt{
		kgo.ClientID(snapshot.ClientID), kgo.DialTimeout(time.Second), kgo.RetryTimeout(answerTime), kgo.DisableClientMetrics(),
	}, options...)...)
}

func questionsOf(r *http.Request) ([]Question, error) {
	about := r.URL.Query()["about"]
	if len(about) == 0 || len(about) > maxQuestions {
		return nil, fmt.Errorf("ask 1 to %d questions, such as ?about=orders:0@6, not %d", maxQuestions, len(about))
	}
	var questions []Question
	for _, text := range about {
		q, err := ParseQuestion(text)
		if err != nil {
			return nil, err
		}
		questions = append(questions, q)
	}
	return questions, nil
}
