package brokertest_test

import (
	"net/http"
	"net/http/httptest"
	"strings"
	"testing"
	"time"

	"github.com/oncelog/oncelog/log/vfs"
)

// The health checks are open to everybody, so they must not name the partition that keeps a broker from being ready.
func TestReadinessNamesNoTopic(t *testing.T) {
	const topic = "merger"
	for want, spoil := range map[string]func(*scene){
		"a partition has no leader": func(s *scene) {
			s.create(1, topic, 2, 1)
			s.must(s.Kill(2))
			time.Sleep(time.Minute)
		},
		"a partition could not be opened": func(s *scene) {
			s.Faults(1).SetRules(vfs.Rule{Op: vfs.OpMkdir, Error: vfs.EIO})
			if err := s.Servers[0].EnsureTopic(s.Context(), topic, 3); err == nil {
				s.Fatal("the topic was created despite the error of the disk")
			}
		},
	} {
		inScene(t, 3, []int32{1}, func(s *scene) {
			spoil(s)
			response := httptest.NewRecorder()
			s.Servers[0].Handler().ServeHTTP(response, httptest.NewRequest(http.MethodGet, "/readyz", nil))
			body := response.Body.String()
			if response.Code != http.StatusServiceUnavailable || !strings.Contains(body, want) || strings.Contains(body, topic) {
				s.Errorf("got %d %s; want 503, and %q without the topic", response.Code, body, want)
			}
		})
	}
}
