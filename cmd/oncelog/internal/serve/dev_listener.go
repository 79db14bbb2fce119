package serve

import (
	"cmp"
	"crypto/rand"
	"fmt"
	"slices"
	"strconv"
	"strings"

	"github.com/oncelog/oncelog/cmd/oncelog/internal/cli"
	"github.com/oncelog/oncelog/cmd/oncelog/internal/login"
	"github.com/oncelog/oncelog/internal/auth"
)

// placeListener chooses the listener for clients, and adapts properties to it. portGiven reports whether --port was set
// explicitly. The flag changes only the address: the first listener for clients keeps its name, and with that its
// protocol and its settings. For a cluster, the plan adds each broker's address later.
func (f *devFlags) placeListener(properties map[string]string, portGiven bool) error {
	value, configured := properties["listeners"]
	f.listener = f.security.Protocol()
	switch {
	case configured && f.faults && !portGiven:
		return cli.Usage("the setting listeners=%s cannot be used with --faults; use --port", value)
	case configured && f.brokers > 1 && (f.processes || !portGiven):
		return cli.Usage("the setting listeners=%s cannot be used with --brokers %d: dev chooses each broker's address. "+
			"Pass --port and omit --processes to keep the listener's name and protocol, or use oncelog serve", value, f.brokers)
	case configured && !portGiven:
		return f.checkListenerSettings(properties)
	}
	for _, l := range splitListeners(value) {
		if l.address == "" {
			return cli.Usage("the listener %q in the setting listeners must have the form NAME://host:port", l.text)
		}
	}
	clients := clientListeners(properties)
	if len(clients) > 0 {
		f.keepFirst(properties, clients)
	}
	if portGiven {
		f.advertiseOwnAddress(properties, clients)
	}
	dropOwnBootstrap(properties)
	properties["listeners"] = fmt.Sprintf("%s://localhost:%d", f.listener, f.port)
	var explained []string // a dropped listener has its own warning
	for _, l := range clients {
		explained = append(explained, l.name)
	}
	if f.brokers > 1 {
		explained = append(explained, "CONTROLLER")
	}
	if err := f.checkListenerSettings(properties, explained...); err != nil {
		return err
	}
	if f.brokers > 1 {
		delete(properties, "listeners")
	}
	if !f.security.On() {
		addOwnUser(properties, f.listener)
	}
	return nil
}

// keepFirst makes the first of the configured listeners for clients that of dev, and warns of the
// others. A listener with the name PLAINTEXT comes first if the protocol map secures it. The broker
// rejects a listener that has no protocol.
func (f *devFlags) keepFirst(properties map[string]string, clients []listener) {
	f.listener = clients[0].name
	hasPlaintext := slices.ContainsFunc(clients, func(l listener) bool { return l.name == plaintext })
	if hasPlaintext && protocolOf(properties, plaintext) != plaintext {
		f.listener = plaintext
	}
	for _, l := range clients {
		if l.name != f.listener {
			f.warnings = append(f.warnings, fmt.Sprintf("the listener %s is dropped: with --port, which the test packages pass, clients "+
				"connect only to %s, with %s. To use another listener, remove the others from listeners",
				l.text, f.listener, protocolOf(properties, f.listener)))
		}
	}
}

// advertiseOwnAddress removes the entries of advertised.listeners that --port has outdated, so that the broker advertises
// the address on which it listens. clients are the configured listeners for clients.
func (f *devFlags) advertiseOwnAddress(properties map[string]string, clients []listener) {
	const setting = "advertised.listeners"
	var kept []string
	isFixed := f.port != 0 && f.brokers == 1 && !f.faults
	for _, advertised := range splitListeners(properties[setting]) {
		at := slices.IndexFunc(clients, func(l listener) bool { return l.name == advertised.name })
		oldPort := imagePort // also the default of listeners
		if at >= 0 {
			oldPort = clients[at].port()
		}
		isOwn, isOld := advertised.name == f.listener, advertised.port() == oldPort
		moved := at >= 0 && isOld && oldPort != strconv.Itoa(f.port)
		switch {
		case advertised.text == "auto", at >= 0 && !isOwn:
		case !isOwn:
			kept = append(kept, advertised.text) // a controller's, or one that the broker rejects
		case isFixed && !moved:
			kept = append(kept, advertised.text) // the user may forward this address to the fixed port
		case !isOld:
			f.warnings = append(f.warnings, fmt.Sprintf("%s=%s is ignored: the broker advertises the address that --port has given it",
				setting, advertised.text))
		}
	}
	delete(properties, setting)
	if len(kept) > 0 {
		properties[setting] = strings.Join(kept, ",")
	}
}

// dropOwnBootstrap removes controller.quorum.bootstrap.servers if it names only the broker's own controller listener, as in
// Kafka's sample configuration. A single broker needs no such listener, and would then take that address for another broker's.
func dropOwnBootstrap(properties map[string]string) {
	const setting = "controller.quorum.bootstrap.servers"
	for _, l := range splitListeners(properties["listeners"]) {
		if slices.Contains([]string{l.address, "localhost:" + l.port(), "127.0.0.1:" + l.port()}, strings.TrimSpace(properties[setting])) {
			delete(properties, setting)
		}
	}
}

// addOwnUser gives the console and the proxy a login at the named listener, if it has SASL and no username= for PLAIN. The
// password is random, and is shown nowhere. With an authorizer it adds none, because no hidden login may pass that.
func addOwnUser(properties map[string]string, name string) {
	own := auth.ForListener(properties, name)
	mechanisms := auth.SplitList(strings.ToUpper(own.Get("sasl.enabled.mechanisms")))
	if !strings.HasPrefix(protocolOf(properties, name), "SASL") || len(mechanisms) == 0 || hasAuthorizer(properties) {
		return
	}
	setting := listenerPrefix(name) + "plain.sasl.jaas.config"
	line := "org.apache.kafka.common.security.plain.PlainLoginModule required;"
	if slices.Contains(mechanisms, auth.Plain) {
		line = cmp.Or(strings.TrimSpace(properties[setting]), own.Get("sasl.jaas.config"))
		if user, _ := auth.OwnLogin(own, auth.Plain); user != "" || !strings.HasSuffix(line, ";") {
			return // the broker reports a missing or malformed line
		}
	} else {
		properties[listenerPrefix(name)+"sasl.enabled.mechanisms"] = strings.Join(append(mechanisms, auth.Plain), ",")
	}
	properties[setting] = fmt.Sprintf(`%s username="%s" password="%s" user_%[2]s="%[3]s";`,
		strings.TrimSuffix(line, ";"), login.Self+rand.Text(), rand.Text())
}

func hasAuthorizer(properties map[string]string) bool {
	return strings.TrimSpace(properties["authorizer.class.name"]) != ""
}
