package console_test

import (
	"net/http"
	"testing"
)

// A lesson creates its topic each time that it is opened, and shows the requests that the brokers reject.
func TestATopicThatExistsIsNotCreatedAgain(t *testing.T) {
	d := newDesk(t)
	const lesson = `{"topic":"lesson","partitions":1}`
	if _, status, text := d.post("/api/topics", lesson); status != http.StatusNoContent {
		t.Fatalf("the first request: %d %s", status, text)
	}
	const taken = `{"error":"topic \"lesson\" was not created: Topic 'lesson' already exists (TOPIC_ALREADY_EXISTS)"}` + "\n"
	if _, _, text := d.post("/api/topics", `{"topic":"lesson","partitions":1,"only_new":true}`); text != taken {
		t.Errorf("only_new: %s", text)
	}
	d.breaks("error api=CreateTopics code=POLICY_VIOLATION")
	if _, status, text := d.post("/api/topics", lesson); status != http.StatusNoContent {
		t.Errorf("the second request sent CreateTopics: %d %s", status, text)
	}
	if _, status, text := d.post("/api/topics", `{"topic":"other","partitions":1}`); status != http.StatusConflict {
		t.Errorf("the rule did not hit the creation of another topic: %d %s", status, text)
	}
}
