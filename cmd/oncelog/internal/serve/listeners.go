package serve

import (
	"cmp"
	"fmt"
	"maps"
	"slices"
	"strings"

	"github.com/oncelog/oncelog/cmd/oncelog/internal/cli"
	"github.com/oncelog/oncelog/internal/auth"
)

// plaintext is a security protocol, and the name of the default listener.
const plaintext = "PLAINTEXT"

// A listener is an entry of listeners or advertised.listeners. The broker validates it.
type listener struct {
	name    string // in upper case
	address string // empty if the entry is malformed, or is auto
	text    string // the whole entry
}

func (l listener) port() string { return l.address[strings.LastIndex(l.address, ":")+1:] }

// splitListeners returns the entries in a value of listeners or advertised.listeners.
func splitListeners(value string) (all []listener) {
	for _, text := range auth.SplitList(value) {
		name, address, _ := strings.Cut(text, "://")
		all = append(all, listener{strings.ToUpper(name), address, text})
	}
	return all
}

// clientListeners returns the entries of listeners that are not a controller's.
func clientListeners(properties map[string]string) []listener {
	controllers := auth.SplitList(strings.ToUpper(properties["controller.listener.names"]))
	return slices.DeleteFunc(splitListeners(properties["listeners"]), func(l listener) bool { return slices.Contains(controllers, l.name) })
}

// firstClientListener returns the name of the first listener that is not a controller's.
func firstClientListener(properties map[string]string) string {
	if all := clientListeners(properties); len(all) > 0 {
		return all[0].name
	}
	return plaintext
}

// protocolOf returns the security protocol of the listener with this name in upper case. That is the name itself, unless
// listener.security.protocol.map has another.
func protocolOf(properties map[string]string, name string) string {
	for _, entry := range auth.SplitList(strings.ToUpper(properties["listener.security.protocol.map"])) {
		if listener, protocol, _ := strings.Cut(entry, ":"); strings.TrimSpace(listener) == name {
			return strings.TrimSpace(protocol)
		}
	}
	return name
}

// listenerPrefix returns the prefix of the settings that apply only to the named listener.
func listenerPrefix(name string) string { return auth.ListenerPrefix + strings.ToLower(name) + "." }

const clientAuth = "ssl.client.auth"

func isRequired(value string) bool { return strings.EqualFold(strings.TrimSpace(value), "required") }

// lacksClientAuth reports whether the named listener has TLS, but neither requires certificates nor
// has an ssl.client.auth of its own. The setting without a prefix does not apply to SASL_SSL.
func lacksClientAuth(properties map[string]string, name string) bool {
	protocol := protocolOf(properties, name)
	inherits := protocol == "SSL" && isRequired(properties[clientAuth])
	return strings.HasSuffix(protocol, "SSL") && !inherits && properties[listenerPrefix(name)+clientAuth] == ""
}

// checkListenerSettings warns of each setting with the prefix of a listener that does not exist. It
// returns a usage error instead if such a setting requires certificates, and may be meant for a
// listener that would then be open. added names the listeners that are not in properties yet.
func (f *brokerFlags) checkListenerSettings(properties map[string]string, added ...string) error {
	names := slices.Concat(added, []string{firstClientListener(properties)})
	meant := "" // the prefix of the first listener that lacks ssl.client.auth
	for _, l := range splitListeners(properties["listeners"]) {
		names = append(names, l.name)
		if lacksClientAuth(properties, l.name) {
			meant = cmp.Or(meant, listenerPrefix(l.name))
		}
	}
	for _, setting := range []string{"controller.listener.names", "inter.broker.listener.name", "security.inter.broker.protocol"} {
		names = append(names, auth.SplitList(properties[setting])...)
	}
	for _, setting := range slices.Sorted(maps.Keys(properties)) {
		belongs := slices.ContainsFunc(names, func(name string) bool { return strings.HasPrefix(setting, listenerPrefix(name)) })
		if belongs || !strings.HasPrefix(setting, auth.ListenerPrefix) {
			continue
		}
		requires := strings.HasSuffix(setting, "."+clientAuth) && isRequired(properties[setting])
		if requires && meant != "" {
			return cli.Usage("the setting %s belongs to no listener; remove it, or write %s", setting, meant+clientAuth)
		}
		f.warnings = append(f.warnings, fmt.Sprintf("the setting %s has no effect, because it belongs to no listener; "+
			"the settings of the first listener for clients begin with %s", setting, listenerPrefix(firstClientListener(properties))))
	}
	return nil
}
