package auth

import (
	"context"
	"encoding/base64"
	"errors"
	"fmt"
	"strings"
	"testing"

	"github.com/xdg-go/scram"
)

// scramUsers returns a SASL configuration that offers SCRAM-SHA-256 to the given users and passwords. Unknown users get
// made-up credentials.
func scramUsers(t *testing.T, passwords map[string]string) *SASL {
	t.Helper()
	known := map[string]Credential{}
	var other Credential
	for user, password := range passwords {
		c, err := HashPassword(ScramSHA256, password, MinIterations)
		if err != nil {
			t.Fatal(err)
		}
		known[user], other = c, c
	}
	s, err := NewSASL(ForClient(nil), []string{ScramSHA256}, func(mechanism, user string) (Credential, bool) {
		if c, ok := known[user]; ok {
			return c, true
		}
		return MadeUpCredential(mechanism, user, other), false
	}, nil, nil)
	if err != nil {
		t.Fatal(err)
	}
	return s
}

// logInByScram runs a SCRAM-SHA-256 login as user, with the authorization id as if that is not empty, and returns the
// identity and the number of client messages that the server accepted. change, if not nil, modifies each message before
// it is sent.
func logInByScram(s *SASL, user, password, as string, change func(string) string) (who *Identity, steps int, err error) {
	client, err := scram.SHA256.NewClientUnprepped(user, password, as)
	if err != nil {
		return nil, 0, err
	}
	talk, challenge := client.NewConversation(), ""
	e, _ := s.Begin(ScramSHA256)
	for who == nil {
		message, err := talk.Step(challenge)
		if err != nil {
			return nil, steps, err
		}
		if change != nil {
			message = change(message)
		}
		answer, found, err := e.Step(context.Background(), []byte(message))
		if err != nil {
			return nil, steps, err
		}
		who, challenge = found, string(answer)
		steps++
	}
	return who, steps, nil
}

// A SCRAM login succeeds with passwords that Unicode normalization would change, because their UTF-8 bytes are used as
// they are, as in Kafka's ScramFormatter.
func TestScramPasswordsAreNotNormalized(t *testing.T) {
	for _, password := range []string{"geheim-m²", "½-pass", "emoji 🔑", "soft\u00adhyphen", "ﬁ"} {
		s := scramUsers(t, map[string]string{"alice": password})
		if who, _, err := logInByScram(s, "alice", password, "", nil); err != nil || who.Name != "alice" {
			t.Errorf("%q: %+v, %v", password, who, err)
		}
	}
}

func TestScramMessagesAreKafkas(t *testing.T) {
	s := scramUsers(t, map[string]string{"alice": "secret", "müller": "secret", "a,b=c": "secret"})
	replace := func(old, with string) func(string) string {
		return func(m string) string { return strings.Replace(m, old, with, 1) }
	}
	for name, c := range map[string]struct {
		user, as string
		change   func(string) string
		want     error
	}{
		"as it is":                   {"alice", "", nil, nil},
		"escaped name":               {"a,b=c", "", nil, nil},
		"authorization id":           {"alice", "alice", nil, nil},
		"another authorization id":   {"alice", "bob", nil, new(Refusal)},
		"channel binding":            {"alice", "", replace("n,,", "y,,"), errScramForm},
		"name that is not ASCII":     {"müller", "", nil, errScramName},
		"empty nonce":                {"alice", "", func(m string) string { return m[:strings.Index(m, "r=")+2] }, errScramForm},
		"delegation token":           {"alice", "", func(m string) string { return m + ",tokenauth=TRUE" }, errDelegateToken},
		"extension before the proof": {"alice", "", replace(",p=", ",x=y,p="), errScramForm},
	} {
		who, _, err := logInByScram(s, c.user, "secret", c.as, c.change)
		var refusal *Refusal
		switch {
		case c.want == nil && (err != nil || who.Name != c.user):
			t.Errorf("%s: %+v, %v", name, who, err)
		case c.want != nil && !errors.Is(err, c.want) && !(errors.As(c.want, &refusal) && errors.As(err, &refusal)):
			t.Errorf("%s: %+v, %v, want %v", name, who, err, c.want)
		}
	}
}

// In a SCRAM login, an unknown user gets a stable, realistic salt and fails at the same step as a wrong password, so
// that guessing names does not reveal which users exist.
func TestScramDoesNotTellWhoExists(t *testing.T) {
	s := scramUsers(t, map[string]string{"alice": "secret"})
	salt := func(user string) string {
		e, _ := s.Begin(ScramSHA256)
		answer, _, err := e.Step(t.Context(), []byte("n,,n="+user+",r=abc"))
		if err != nil {
			t.Fatalf("%s: %v", user, err)
		}
		fields := strings.Split(string(answer), ",")
		decoded, err := base64.StdEncoding.DecodeString(strings.TrimPrefix(fields[1], "s="))
		if err != nil || len(decoded) != 16 || fields[2] != fmt.Sprint("i=", MinIterations) {
			t.Errorf("%s: %q, %v", user, answer, err)
		}
		return fields[1]
	}
	first := map[string]string{"alice": salt("alice"), "bob": salt("bob"), "carol": salt("carol")}
	for user, before := range first {
		if again := salt(user); again != before {
			t.Errorf("%s gets another salt at the second login", user)
		}
	}
	if first["bob"] == first["carol"] {
		t.Error("unknown users get the same salt")
	}
	for user, want := range map[string]error{"alice": errWrongPassword, "bob": errUnknownUser} {
		if who, steps, err := logInByScram(s, user, "wrong", "", nil); !errors.Is(err, want) || steps != 1 {
			t.Errorf("%s: %+v after %d steps, %v", user, who, steps, err)
		}
	}
	if c := MadeUpCredential(ScramSHA512, "bob", Credential{Salt: []byte("1o0m6tnhc8ptmtnhsbmpk6g5hs"), ServerKey: []byte("x"), Iterations: 4096}); strings.Trim(string(c.Salt), kafkaSalt) != "" || len(c.Salt) != 26 {
		t.Errorf("the salt %q is not like those of kafka-configs", c.Salt)
	}
}
