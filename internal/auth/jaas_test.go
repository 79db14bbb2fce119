package auth

import (
	"strings"
	"testing"

	"github.com/google/go-cmp/cmp"
)

// TestJAASLines checks that values of sasl.jaas.config, with quotes, escapes and comments, are parsed or rejected as by
// Kafka's JaasConfig on Java 17, and that errors quote no secret.
func TestJAASLines(t *testing.T) {
	for line, want := range map[string]map[string]string{
		`username="a" password="b c" user_x="y";`:         {"username": "a", "password": "b c", "user_x": "y"},
		"\n  username=\"a\"\n  password=\"b\\\"\\\\\";":   {"username": "a", "password": `b"\`},
		`username=a  password = 'b=;';`:                   {"username": "a", "password": "b=;"},
		`;`:                                               {},
		"\u00a0username=\"a\";":                           {"username": "a"}, // copied from a web page
		`password="C:\temp\new\bin";`:                     {"password": "C:\temp\new\bin"},
		`password="\101\7\377\400\8z\u0041";`:             {"password": "A\aÿ 08zu0041"},
		`password=a-b_c$d.e;`:                             {"password": "a-b_c$d.e"},
		`password=пароль user_ü="²";`:                     {"password": "пароль", "user_ü": "²"},
		"// one\n password=a/*b c*/ user_x=';' // two\n;": {"password": "a", "user_x": ";"},
		`"user_a b"="x" "="="";`:                          {"user_a b": "x", "=": ""},
		`password=a password=b;`:                          {"password": "b"},
		`password="secret"; x.OtherLoginModule optional;`: nil, // JaasContext
		`username=“secret”;`:                              nil,
		`username="a" password="secret"`:                  nil, // no semicolon
		`username="secret;`:                               nil,
		"username=\"secret\n;":                            nil,
		`secret;`:                                         nil,
		`password=1secret;`:                               nil,
		`password=-secret;`:                               nil,
		`password=secret@secret;`:                         nil,
		`password=secret/secret;`:                         nil,
		`password==secret;`:                               nil,
		`password:"secret";`:                              nil,
		"# secret\n password=a;":                          nil,
		`password=secret /* secret;`:                      nil,
		`password="";;`:                                   nil,
	} {
		checkJAAS(t, plainModule+" required "+line, want)
	}
	for _, line := range []string{plainModule + ` username="secret";`, "x.PlainLoginModule required;", "PlainLoginModule required;", plainModule + ";", ";", "// secret"} {
		checkJAAS(t, line, nil)
	}
}

// checkJAAS fails the test unless the JAAS line for PLAIN parses to the options want. If want is nil, the line must be
// rejected with an error that does not contain the word "secret".
func checkJAAS(t *testing.T, line string, want map[string]string) {
	t.Helper()
	got, err := jaasOptions(ForClient(map[string]string{"plain.sasl.jaas.config": line}), Plain)
	if want == nil {
		if err == nil || strings.Contains(err.Error(), "secret") {
			t.Errorf("%s: %v, error %v", line, got, err)
		}
		return
	}
	if diff := cmp.Diff(want, got); err != nil || diff != "" {
		t.Errorf("%s: %v\n%s", line, err, diff)
	}
}
