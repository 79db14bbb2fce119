package explain_test

import (
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"github.com/oncelog/oncelog/testkit/explain"
)

func TestARejectedCommitNamesItsRecords(t *testing.T) {
	for _, c := range []struct {
		name, value string
		commits     bool
		want        string
	}{
		{"other records follow", "other", true, "have not been committed"},
		{"the repeat is aborted", "result", false, "have not been committed"},
		{"the repeat is committed", "result", true, "were committed later"},
	} {
		for _, client := range []string{"old-job", "job"} {
			t.Run(c.name+", "+client, func(t *testing.T) {
				synctest.Test(t, func(t *testing.T) {
					s := newStage(t, 1, keepForever)
					write := func(id, value string) sending {
						p := s.init(client, id)
						p.value, p.count = value, 4
						if client == "old-job" {
							s.add(p)
						}
						s.must(s.send(p))
						return p
					}
					first := write("job-1", "result")
					<-time.After(25 * time.Second) // in virtual time, beyond its timeout
					if s.commit(first) == nil {
						t.Fatal("the commit has succeeded")
					}
					s.must(s.end(write("job-2", c.value), c.commits))
					for name, want := range map[string]int{topic: 1, "another": 0} {
						q := queryOf(s.events())
						q.Topic = name
						found, _, err := explain.Problems(t.Context(), s.client("asks"), q, 5)
						s.must(err)
						text := textOf(t, found...)
						if len(found) != want || strings.Count(text, "aborted: offsets 0-3 of orders-0") != want || strings.Count(text, c.want) != want {
							t.Errorf("in %s: %s", name, text)
						}
					}
				})
			})
		}
	}
}
