package broker_test

import (
	"net/http/httptest"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"github.com/twmb/franz-go/pkg/kadm"

	"github.com/oncelog/oncelog/broker/brokertest"
)

func TestMetricsCountOnlyTheReplicasOfTheirBroker(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		c := brokertest.StartCluster(t, 3, brokertest.Options{})
		if _, err := kadm.NewClient(client(t, c.Servers[0])).CreateTopic(t.Context(), 3, 1, nil, "t"); err != nil {
			t.Fatal(err)
		}
		time.Sleep(5 * time.Second) // virtual time, in which all brokers open their replica
		for i, s := range c.Servers {
			w := httptest.NewRecorder()
			s.Handler().ServeHTTP(w, httptest.NewRequest("GET", "/metrics", nil))
			for _, want := range []string{"partitioncount 1", "leadercount 1", "offlinereplicacount 0"} {
				if !strings.Contains(w.Body.String(), "\nkafka_server_replicamanager_"+want+"\n") {
					t.Errorf("broker %d does not report %s", i+1, want)
				}
			}
		}
	})
}
