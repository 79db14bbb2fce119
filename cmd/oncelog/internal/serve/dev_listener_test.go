package serve

import (
	"strings"
	"testing"

	"github.com/oncelog/oncelog/internal/auth"
)

const (
	protocolMap = " listener.security.protocol.map="
	authorizer  = " authorizer.class.name=org.apache.kafka.metadata.authorizer.StandardAuthorizer"
)

func TestAPortChangesOnlyTheAddress(t *testing.T) {
	for _, test := range []struct {
		name, settings   string
		port             int
		faults           bool
		want, advertised string // want is the name of the listener
		warning          string
	}{
		{name: "no listeners", settings: "num.partitions=3", want: "PLAINTEXT"},
		{name: "TLS", settings: "listeners=SSL://:9093 listener.name.ssl.ssl.client.auth=required", want: "SSL"},
		{name: "another name", settings: "listeners=outside://:9093" + protocolMap + "OUTSIDE:SSL", want: "OUTSIDE"},
		{name: "after a controller", settings: "listeners=C://:1,SSL://:2 controller.listener.names=C", want: "SSL"},
		{name: "a second listener",
			settings: "listeners=PLAINTEXT://:1,SSL://:2 advertised.listeners=SSL://a:2 listener.name.ssl.ssl.client.auth=none",
			want:     "PLAINTEXT", warning: "the listener SSL://:2 is dropped"},
		{name: "a secured PLAINTEXT after an open one", settings: "listeners=OPEN://:1,PLAINTEXT://:2" + protocolMap + "OPEN:PLAINTEXT,PLAINTEXT:SSL",
			want: "PLAINTEXT", warning: "the listener OPEN://:1 is dropped"},
		{name: "a PLAINTEXT that is less secure", settings: "listeners=SASL_SSL://:1" + protocolMap + "SASL_SSL:SASL_SSL,PLAINTEXT:SSL",
			want: "SASL_SSL"},
		{name: "a misspelled listener", settings: "listeners=SSL://:1 listener.name.sssl.ssl.key.password=x",
			want: "SSL", warning: "listener.name.sssl.ssl.key.password has no effect"},
		{name: "certificates for a removed listener", settings: "listener.name.ssl.ssl.client.auth=required",
			want: "PLAINTEXT", warning: "listener.name.ssl.ssl.client.auth has no effect"},
		{name: "a listener in capitals", settings: "listeners=SSL://:1 listener.name.SSL.ssl.client.auth=none",
			want: "SSL", warning: "begin with listener.name.ssl."},
		{name: "the old address", settings: "listeners=SSL://:1 advertised.listeners=SSL://a:1", port: 7, want: "SSL"},
		{name: "the default address", settings: "advertised.listeners=PLAINTEXT://a:9092", want: "PLAINTEXT"},
		{name: "another address", settings: "advertised.listeners=PLAINTEXT://a:2", want: "PLAINTEXT", warning: "PLAINTEXT://a:2 is ignored"},
		{name: "an address that leads to a fixed port", settings: "advertised.listeners=PLAINTEXT://a:9092", port: 7,
			want: "PLAINTEXT", advertised: "PLAINTEXT://a:9092"},
		{name: "an address for a missing PLAINTEXT", settings: "listeners=SSL://:1 advertised.listeners=PLAINTEXT://a:2", port: 7,
			want: "SSL", advertised: "PLAINTEXT://a:2"}, // which the broker rejects
		{name: "the address of no listener", settings: "advertised.listeners=SSL://a:2", want: "PLAINTEXT", advertised: "SSL://a:2"},
		{name: "permissions of certificates", settings: "listeners=SSL://:1 ssl.client.auth=required" + authorizer, want: "SSL"},
		{name: "the same behind the proxy", settings: "listeners=SSL://:1 ssl.client.auth=required" + authorizer, faults: true,
			want: "SSL"},
	} {
		t.Run(test.name, func(t *testing.T) {
			f := devFlags{brokers: 1, port: test.port, faults: test.faults}
			f.set = strings.Fields(test.settings)
			properties, err := f.devProperties(true)
			if err != nil {
				t.Fatal(err)
			}
			if got := splitListeners(properties["listeners"]); len(got) != 1 || got[0].name != test.want {
				t.Errorf("listeners=%v, want %s", got, test.want)
			}
			if got := properties["advertised.listeners"]; got != test.advertised {
				t.Errorf("advertised.listeners=%s, want %s", got, test.advertised)
			}
			if got := strings.Join(f.warnings, "\n"); len(f.warnings) != min(len(test.warning), 1) || !strings.Contains(got, test.warning) {
				t.Errorf("the warnings are %q, want %q", got, test.warning)
			}
		})
	}
}

func TestListenersThatAPortCannotMove(t *testing.T) {
	withTLS := &devFlags{brokers: 1}
	withTLS.security.TLS = true
	for _, test := range []struct {
		flags         *devFlags
		setting, want string
	}{
		{withTLS, "listeners=SSL://:1", "remove the setting or these flags"},
		{&devFlags{brokers: 1}, "listeners=SASL_SSL:9093", "must have the form NAME://host:port"},
		{&devFlags{brokers: 3, processes: true}, "listeners=SSL://:1", "omit --processes"},
	} {
		test.flags.set = []string{test.setting}
		if _, err := test.flags.devProperties(true); err == nil || !strings.Contains(err.Error(), test.want) {
			t.Errorf("%s: %v, want %q", test.setting, err, test.want)
		}
	}
}

func TestCertificatesForAMisspelledListenerPreventTheStart(t *testing.T) {
	for _, name := range []string{"sssl", "SSL"} {
		for _, portGiven := range []bool{false, true} {
			f := devFlags{brokers: 1}
			f.set = []string{"listeners=SSL://:1", "listener.name." + name + ".ssl.client.auth=required"}
			if _, err := f.devProperties(portGiven); err == nil || !strings.Contains(err.Error(), "write listener.name.ssl.ssl.client.auth") {
				t.Errorf("%s, with --port %t: %v", name, portGiven, err)
			}
		}
	}
}

func TestNoHiddenUserPassesAnAuthorizer(t *testing.T) {
	for settings, want := range map[string]bool{"": true, authorizer: false} {
		f := devFlags{brokers: 1}
		f.set = strings.Fields("listeners=SASL_SSL://:1 sasl.enabled.mechanisms=OAUTHBEARER" + settings)
		properties, err := f.devProperties(true)
		if err != nil {
			t.Fatal(err)
		}
		if user, _ := auth.OwnLogin(auth.ForListener(properties, "SASL_SSL"), auth.Plain); (user != "") != want {
			t.Errorf("with %q, the broker's user is %q", settings, user)
		}
	}
}

func TestAStraySettingStartsIfAllListenersRequireCertificates(t *testing.T) {
	for settings, starts := range map[string]bool{
		"listeners=SSL://:1 ssl.client.auth=required":                             true,
		"listeners=SSL://:1 ssl.client.auth=requested":                            false,
		"listeners=SSL://:1,SASL_SSL://:2 ssl.client.auth=required":               false, // SASL_SSL needs a setting of its own
		"listeners=SASL_SSL://:1 listener.name.sasl_ssl.ssl.client.auth=required": true,
	} {
		f := devFlags{brokers: 1}
		f.set = strings.Fields(settings + " listener.name.old.ssl.client.auth=required")
		if _, err := f.devProperties(false); (err == nil) != starts || starts && len(f.warnings) != 1 {
			t.Errorf("%s: %v, with the warnings %q", settings, err, f.warnings)
		}
	}
}
