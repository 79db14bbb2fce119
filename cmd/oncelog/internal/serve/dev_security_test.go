package serve

import (
	"strings"
	"testing"
)

func TestAPortThatReplacesASecuredListenerCausesAWarning(t *testing.T) {
	const protocols = " listener.security.protocol.map="
	for settings, want := range map[string]string{
		"listeners=SASL_PLAINTEXT://:9092":                            "PLAINTEXT, not SASL_PLAINTEXT",
		"listeners=outside://:9092" + protocols + "OUTSIDE:SSL":       "PLAINTEXT, not SSL",
		"listeners=SSL://:9092" + protocols + "SSL:SSL,PLAINTEXT:SSL": "",
		"listeners=OUTSIDE://:9092" + protocols + "OUTSIDE:PLAINTEXT": "",
		"listeners=PLAINTEXT://:9092":                                 "",
		"num.partitions=3" + protocols + "PLAINTEXT:SASL_PLAINTEXT":   "",
	} {
		f := devFlags{brokers: 1}
		f.set = strings.Fields(settings)
		if _, err := f.devProperties(true); err != nil {
			t.Fatal(err)
		}
		if got := strings.Join(f.warnings, "\n"); !strings.Contains(got, want) || want == "" && got != "" {
			t.Errorf("%s: the warning is %q, want %q", settings, got, want)
		}
	}
}
