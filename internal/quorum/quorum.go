// Package quorum writes the settings by which the brokers of a cluster find each other.
package quorum

import (
	"fmt"
	"maps"
	"slices"
	"strings"
)

// Settings returns the node id, the listeners and the quorum of a broker. clients is its listener
// for clients, as NAME://host:port, and controller is the address at which it listens for other
// brokers. voters has the controller addresses of the cluster's first brokers, by node id; any
// other broker joins through them. If voters is empty, the caller must add the quorum.
func Settings(node int32, clients, controller string, voters map[int32]string) map[string]string {
	settings := map[string]string{
		"node.id":                   fmt.Sprint(node),
		"listeners":                 clients + ",CONTROLLER://" + controller,
		"controller.listener.names": "CONTROLLER",
	}
	if voters[node] != "" {
		settings["controller.quorum.voters"] = Voters(voters)
	} else if len(voters) > 0 {
		settings["controller.quorum.bootstrap.servers"] = strings.Join(slices.Sorted(maps.Values(voters)), ",")
	}
	return settings
}

// Voters returns the value of controller.quorum.voters for controller addresses by node id.
func Voters(addresses map[int32]string) string {
	var voters []string
	for _, node := range slices.Sorted(maps.Keys(addresses)) {
		voters = append(voters, fmt.Sprintf("%d@%s", node, addresses[node]))
	}
	return strings.Join(voters, ",")
}
