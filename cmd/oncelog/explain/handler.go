package explain

import (
	"context"
	"encoding/json"
	"fmt"
	"net/http"
	"time"

	"github.com/twmb/franz-go/pkg/kgo"

	"github.com/oncelog/oncelog/broker/console"
	"github.com/oncelog/oncelog/protocol/event"
)

const (
	// maxQuestions bounds those of one request.
	maxQuestions = 500
	// answerTime bounds how long the brokers may take for them.
	answerTime = 3 * time.Second
	// maxAnswering is how many requests are worked on concurrently. Each holds a copy of the events and a fetch response.
	maxAnswering = 4
)

// Handler serves GET /api/why: ?about=orders:0@6&about=event:24 is answered by a JSON array of
// an Answer each. reach says how the cluster is reached; events may be nil.
func Handler(reach []kgo.Opt, events *event.Ring) http.Handler {
	answering := make(chan struct{}, maxAnswering)
	return http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		questions, err := questionsOf(r)
		if err != nil {
			http.Error(w, err.Error(), http.StatusBadRequest)
			return
		}
		select {
		case answering <- struct{}{}:
			defer func() { <-answering }()
		case <-r.Context().Done():
			return
		}
		client, err := newClient(reach)
		if err != nil {
			http.Error(w, err.Error(), http.StatusInternalServerError)
			return
		}
		defer client.Close()
		ctx, cancel := context.WithTimeout(r.Context(), answerTime)
		defer cancel()
		answers := Ask(ctx, client, events.Kept(), questions)
		w.Header().Set("Content-Type", "application/json")
		_ = json.NewEncoder(w).Encode(answers) // the reader has gone if this fails
	})
}

func newClient(reach []kgo.Opt) (*kgo.Client, error) {
	return kgo.NewClient(append([]kgo.Opt{
		kgo.ClientID(console.ClientID), kgo.DialTimeout(time.Second), kgo.RetryTimeout(answerTime), kgo.DisableClientMetrics(),
	}, reach...)...)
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
