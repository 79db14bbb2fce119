// Package quorum writes the settings by which the brokers of a cluster find each other.
package quorum

import (
	"cmp"
	"fmt"
	"maps"
	"slices"
	"strings"
)

// FoundingWait is the setting for how long an empty voter waits for an existing cluster. A program that starts all brokers of a
// new cluster itself sets it to 0.
const FoundingWait = "oncelog.founding.wait.ms"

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

// MapController gives the listener CONTROLLER of Settings the protocol PLAINTEXT, unless the protocol
// map in settings has it already. A broker with TLS or logins does not start without such an entry.
func MapController(settings map[string]string) {
	const name = "listener.security.protocol.map"
	protocols := cmp.Or(settings[name], "PLAINTEXT:PLAINTEXT,SSL:SSL,SASL_PLAINTEXT:SASL_PLAINTEXT,SASL_SSL:SASL_SSL")
	if !strings.Contains(","+strings.ToUpper(strings.Join(strings.Fields(protocols), "")), ",CONTROLLER:") {
		settings[name] = protocols + ",CONTROLLER:PLAINTEXT"
	}
}

// Voters returns the value of controller.quorum.voters for controller addresses by node id.
func Voters(addresses map[int32]string) string {
	var voters []string
	for _, node := range slices.Sorted(maps.Keys(addresses)) {
		voters = append(voters, fmt.Sprintf("%d@%s", node, addresses[node]))
	}
	return strings.Join(voters, ",")
}
