package quorum

import "testing"

func TestMapControllerKeepsAGivenProtocol(t *testing.T) {
	const name = "listener.security.protocol.map"
	for given, want := range map[string]string{
		"":                        "PLAINTEXT:PLAINTEXT,SSL:SSL,SASL_PLAINTEXT:SASL_PLAINTEXT,SASL_SSL:SASL_SSL,CONTROLLER:PLAINTEXT",
		"NO_CONTROLLER:SSL":       "NO_CONTROLLER:SSL,CONTROLLER:PLAINTEXT",
		"A:SSL, controller : SSL": "A:SSL, controller : SSL",
	} {
		settings := map[string]string{name: given}
		if MapController(settings); settings[name] != want {
			t.Errorf("%q became %q, want %q", given, settings[name], want)
		}
	}
}
