package harness

import (
	"fmt"
	"net/http"
	"net/http/httptest"
	"testing"

	"github.com/oncelog/oncelog/tools/internal/server"
)

func TestAFaultThatHasNotHappenedEndsTheAttempt(t *testing.T) {
	for status, fails := range map[int]bool{http.StatusOK: false, http.StatusConflict: true} {
		proxy := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
			if r.URL.Path == "/api/faults/7/end" {
				w.WriteHeader(status)
			}
			fmt.Fprint(w, `{"id": "7"}`)
		}))
		a := &Attempt{Ctx: t.Context(), Server: &server.Server{Control: proxy.Listener.Addr().String()}}
		if err := Catch(func() { a.WithFault("drop api=Produce", func() {}) }); (err != nil) != fails {
			t.Errorf("status %d: got the error %v", status, err)
		}
		proxy.Close()
	}
}
