//go:build synctests

package sim_test

import (
	"fmt"
	"math/rand/v2"
	"net/http"
	"net/http/httptest"
	"strconv"
	"strings"
)

// In a world with racks, readers and groups read from followers. The checks of the history judge them like all others: for gaps,
// resets, aborted records, and records that are not in the final log.

// brokerRacks returns the rack of each broker, or nil.
func (w world) brokerRacks() (racks []string) {
	for i := 0; w.racks > 0 && i < w.brokers; i++ {
		racks = append(racks, fmt.Sprint("rack-", i%w.racks))
	}
	return racks
}

// clientRacks returns the cluster's distinct rack names, for clients to use, shuffled by the plan's seed. It returns
// nil if there are no racks.
func (p plan) clientRacks() []string {
	racks := p.brokerRacks()[:p.racks]
	rand.New(rand.NewPCG(p.seed, 11)).Shuffle(len(racks), func(i, j int) { racks[i], racks[j] = racks[j], racks[i] })
	return racks
}

// countFollowerReads adds to n.counts the bytes that the running brokers have served to consumers as followers since
// they last started.
func (n *nemesis) countFollowerReads() {
	for _, m := range n.machines {
		if n.racks == 0 || m.server() == nil {
			continue
		}
		metrics := httptest.NewRecorder()
		m.server().Handler().ServeHTTP(metrics, httptest.NewRequest(http.MethodGet, "/metrics", nil))
		_, rest, _ := strings.Cut(metrics.Body.String(), "\noncelog_follower_bytesout_total ")
		value, _, _ := strings.Cut(rest, "\n")
		bytes, err := strconv.ParseFloat(value, 64)
		n.check("read the metrics", err)
		n.counts[followerBytes] += int(bytes)
	}
}
