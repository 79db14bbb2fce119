package auth

import (
	"maps"
	"strings"
	"testing"
)

func TestSectionsOfAJAASFile(t *testing.T) {
	const file = `
// users of all listeners
KafkaServer {
   org.apache.kafka.common.security.plain.PlainLoginModule required
   username="admin" password="a\"b;}" user_admin="a\"b;}"; /* and */
   org.apache.kafka.common.security.scram.ScramLoginModule required;
};
outside.KafkaServer { org.apache.kafka.common.security.plain.PlainLoginModule required user_eve="e"; };
brace.KafkaServer { org.apache.kafka.common.security.plain.PlainLoginModule required user_eve="}a${b"; };
Client { org.apache.zookeeper.server.auth.DigestLoginModule required username="${user.name}"; };
twice.KafkaServer {
   org.apache.kafka.common.security.plain.PlainLoginModule required user_eve=a*b;
   org.apache.kafka.common.security.plain.PlainLoginModule required user_eve="e" user_bob="b";
};`
	const plain, scram = "org.apache.kafka.common.security.plain.PlainLoginModule required", "org.apache.kafka.common.security.scram.ScramLoginModule required;"
	for listener, want := range map[string]map[string]string{
		"INSIDE":  {Plain: plain + ` "password"="a\"b;}" "user_admin"="a\"b;}" "username"="admin";`, ScramSHA256: scram, ScramSHA512: scram},
		"OUTSIDE": {Plain: plain + ` "user_eve"="e";`},
		"BRACE":   {Plain: plain + ` "user_eve"="}a${b";`},
		"TWICE":   {Plain: plain + ` "user_bob"="b" "user_eve"="a*b";`},
	} {
		got, err := ReadJAASFile(file, listener)
		if err != nil || !maps.Equal(got, want) {
			t.Errorf("%s: %v, %v; want %v", listener, got, err, want)
		}
		if m, err := oneModule(got[Plain]); err != nil || m.String() != got[Plain] {
			t.Errorf("%s is read as %v, %v", got[Plain], m, err)
		}
	}
	for text, want := range map[string]string{
		"": "has no section KafkaServer or inside.KafkaServer",
		`org.apache.kafka.common.security.plain.PlainLoginModule required user_a="s3cret";`:               "write each section as",
		`KafkaServer { a.B required x="s3cret" };`:                                                        "must end with a semicolon",
		`KafkaServer { a.B required x="s3cret";}`:                                                         "write each section as",
		`KafkaServer { org.apache.kafka.common.security.plain.PlainLoginModule required x="${s3cret}";};`: "option x contains ${...}",
		`A { a.B required;}; A { a.B required;};`:                                                         "more than one section A",
	} {
		if got, err := ReadJAASFile(text, "INSIDE"); err == nil || !strings.Contains(err.Error(), want) || strings.Contains(err.Error(), "s3cret") {
			t.Errorf("%s: %v, %v; want %q", text, got, err, want)
		}
	}
}
