package brokertest_test

import (
	"encoding/binary"
	"errors"
	"fmt"
	"io"
	"net"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/oncelog/oncelog/broker/brokertest"
)

// roundTrip sends a request and decodes the response.
func roundTrip(c net.Conn, r kmsg.Request) (kmsg.Response, error) {
	if _, err := c.Write(kmsg.NewRequestFormatter(kmsg.FormatterClientID("wire")).AppendRequest(nil, r, 1)); err != nil {
		return nil, err
	}
	body, err := readFrame(c)
	if err != nil {
		return nil, err
	}
	answer := r.ResponseKind()
	skip := 4 // the correlation id
	if answer.IsFlexible() && answer.Key() != 18 {
		skip++
	}
	return answer, answer.ReadFrom(body[skip:])
}

func readFrame(c net.Conn) ([]byte, error) {
	size := make([]byte, 4)
	if _, err := io.ReadFull(c, size); err != nil {
		return nil, err
	}
	if n := binary.BigEndian.Uint32(size); n > 1<<20 {
		return nil, fmt.Errorf("an answer of %d bytes", n) // a TLS alert looks like this
	}
	body := make([]byte, binary.BigEndian.Uint32(size))
	_, err := io.ReadFull(c, body)
	return body, err
}

// steps lists a client's actions on one connection, with the expected results.
type steps []struct{ do, want string }

// run performs one client action, step, on the connection c, and returns the outcome as text, such as "ok", an error
// name or "closed". step is "handshake VERSION MECHANISM", "authenticate TOKEN", "token TOKEN", "wait DURATION",
// "versions", "metadata" or "groups". In tokens, | stands for a zero byte.
func run(c net.Conn, step string) string {
	word, rest, _ := strings.Cut(step, " ")
	token := strings.ReplaceAll(rest, "|", "\x00")
	var request kmsg.Request
	switch word {
	case "wait":
		d, err := time.ParseDuration(rest)
		if err != nil {
			return err.Error()
		}
		time.Sleep(d)
		return ""
	case "handshake":
		r := kmsg.NewPtrSASLHandshakeRequest()
		if _, err := fmt.Sscan(rest, &r.Version, &r.Mechanism); err != nil {
			return err.Error()
		}
		request = r
	case "authenticate":
		r := kmsg.NewPtrSASLAuthenticateRequest()
		r.Version, r.SASLAuthBytes = 2, []byte(token)
		request = r
	case "token":
		if _, err := c.Write(append(binary.BigEndian.AppendUint32(nil, uint32(len(token))), token...)); err != nil {
			return "closed"
		}
		if body, err := readFrame(c); err != nil {
			return "closed"
		} else {
			return fmt.Sprintf("%q", body)
		}
	case "versions":
		request = kmsg.NewPtrApiVersionsRequest()
	case "metadata":
		r := kmsg.NewPtrMetadataRequest()
		r.Version = 9
		request = r
	case "groups":
		r := kmsg.NewPtrListGroupsRequest()
		r.Version = 4
		request = r
	}
	answer, err := roundTrip(c, request)
	if err != nil {
		return "closed"
	}
	name := func(code int16) string {
		if e, ok := errors.AsType[*kerr.Error](kerr.ErrorForCode(code)); ok {
			return e.Message
		}
		return "ok"
	}
	switch answer := answer.(type) {
	case *kmsg.SASLHandshakeResponse:
		return name(answer.ErrorCode)
	case *kmsg.SASLAuthenticateResponse:
		text := name(answer.ErrorCode)
		if answer.ErrorMessage != nil && *answer.ErrorMessage != "" {
			text += ": " + *answer.ErrorMessage
		}
		if answer.SessionLifetimeMillis > 0 {
			text += fmt.Sprintf(" for %d ms", answer.SessionLifetimeMillis)
		}
		return text
	case *kmsg.ApiVersionsResponse:
		return name(answer.ErrorCode)
	case *kmsg.ListGroupsResponse:
		return name(answer.ErrorCode)
	}
	return "ok"
}

// The broker answers valid and invalid sequences of SASL requests with the same errors, messages and disconnects as
// Apache Kafka 4.3.1.
func TestLoginsOnTheWireAreKafkas(t *testing.T) {
	const (
		right   = "authenticate |alice|alice-secret"
		invalid = "SASL_AUTHENTICATION_FAILED: Authentication failed: Invalid username or password"
		again   = "SaslAuthenticate request received after successful authentication"
	)
	for name, all := range map[string]steps{
		"a login":           {{"versions", "ok"}, {"handshake 1 PLAIN", "ok"}, {right, "ok"}, {"metadata", "ok"}, {"handshake 1 PLAIN", "ILLEGAL_SASL_STATE"}, {right, "ILLEGAL_SASL_STATE: " + again}, {"metadata", "ok"}},
		"before KIP-152":    {{"handshake 0 PLAIN", "ok"}, {"token |alice|alice-secret", `""`}, {"metadata", "ok"}},
		"refused before it": {{"handshake 0 PLAIN", "ok"}, {"token |a|b", "closed"}},
		"wrong password":    {{"handshake 1 PLAIN", "ok"}, {"authenticate |alice|x", invalid}, {"metadata", "closed"}},
		"unknown user":      {{"handshake 1 PLAIN", "ok"}, {"authenticate |mallory|x", invalid}},
		"for another":       {{"handshake 1 PLAIN", "ok"}, {"authenticate bob|alice|alice-secret", "SASL_AUTHENTICATION_FAILED: Authentication failed: Client requested an authorization id that is different from username"}},
		"half a token":      {{"handshake 1 PLAIN", "ok"}, {"authenticate alice|x", "SASL_AUTHENTICATION_FAILED: Invalid SASL/PLAIN response: expected 3 tokens, got 2"}},
		"no password":       {{"handshake 1 PLAIN", "ok"}, {"authenticate |alice|", "SASL_AUTHENTICATION_FAILED: Authentication failed: password not specified"}},
		"unknown for SCRAM": {{"handshake 1 SCRAM-SHA-256", "ok"}, {"authenticate n,,n=nobody,r=abc", "SASL_AUTHENTICATION_FAILED: Authentication failed during authentication due to invalid credentials with SASL mechanism SCRAM-SHA-256"}},
		"no such mechanism": {{"handshake 1 GSSAPI", "UNSUPPORTED_SASL_MECHANISM"}, {"handshake 1 PLAIN", "closed"}},
		"no login":          {{"metadata", "closed"}},
		"only versions":     {{"versions", "ok"}, {"metadata", "closed"}},
		"versions twice":    {{"versions", "ok"}, {"versions", "closed"}},
		"versions later":    {{"versions", "ok"}, {"handshake 1 PLAIN", "ok"}, {right, "ok"}, {"versions", "ok"}, {"versions", "ok"}},
		"no handshake":      {{right, "closed"}},
		"half a login":      {{"handshake 1 PLAIN", "ok"}, {"groups", "ILLEGAL_SASL_STATE"}, {right, "closed"}},
	} {
		t.Run(name, func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) { runSteps(t, nil, all) })
		})
	}
}

// The broker closes a connection that sends a request after connections.max.reauth.ms without reauthenticating
// (KIP-368). It rejects a reauthentication that comes too soon after the last, or changes the user or mechanism.
func TestClientsLogInAgain(t *testing.T) {
	const (
		alice   = "authenticate |alice|alice-secret"
		limited = "ok for 10000 ms"
	)
	for name, all := range map[string]steps{
		"in time":     {{"handshake 1 PLAIN", "ok"}, {alice, limited}, {"wait 8s", ""}, {"handshake 1 PLAIN", "ok"}, {alice, limited}, {"wait 8s", ""}, {"metadata", "ok"}},
		"not in time": {{"handshake 1 PLAIN", "ok"}, {alice, limited}, {"wait 11s", ""}, {"metadata", "closed"}},
		"late":        {{"handshake 1 PLAIN", "ok"}, {alice, limited}, {"wait 11s", ""}, {"handshake 1 PLAIN", "ok"}, {alice, limited}, {"metadata", "ok"}},
		"too often":   {{"handshake 1 PLAIN", "ok"}, {alice, limited}, {"wait 2s", ""}, {"handshake 1 PLAIN", "ok"}, {alice, limited}, {"handshake 1 PLAIN", "ILLEGAL_SASL_STATE"}, {"metadata", "ok"}},
		"as another":  {{"handshake 1 PLAIN", "ok"}, {alice, limited}, {"wait 2s", ""}, {"handshake 1 PLAIN", "ok"}, {"authenticate |admin|admin-secret", "SASL_AUTHENTICATION_FAILED: Cannot change principals during re-authentication from User.alice: User.admin"}, {"metadata", "closed"}},
		"by another":  {{"handshake 1 PLAIN", "ok"}, {alice, limited}, {"wait 2s", ""}, {"handshake 1 SCRAM-SHA-256", "ok"}, {"authenticate n,,n=alice,r=abc", "SASL_AUTHENTICATION_FAILED: Authentication failed during re-authentication due to invalid credentials with SASL mechanism SCRAM-SHA-256"}},
		"meanwhile":   {{"handshake 1 PLAIN", "ok"}, {alice, limited}, {"wait 2s", ""}, {"handshake 1 PLAIN", "ok"}, {"groups", "ILLEGAL_SASL_STATE"}},
	} {
		t.Run(name, func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) { runSteps(t, map[string]string{"connections.max.reauth.ms": "10000"}, all) })
		})
	}
}

func runSteps(t *testing.T, settings map[string]string, all steps) {
	s := brokertest.Start(t, brokertest.Options{Properties: merge(settings, map[string]string{
		"listeners": "SASL_PLAINTEXT://127.0.0.1:9092", "sasl.enabled.mechanisms": "PLAIN,SCRAM-SHA-256", "listener.name.sasl_plaintext.plain.sasl.jaas.config": users,
	})})
	c, err := s.Dial(t.Context(), "tcp", s.Address())
	if err != nil {
		t.Fatal(err)
	}
	defer c.Close()
	for _, step := range all {
		if got := run(c, step.do); got != step.want {
			t.Errorf("%s: %s, want %s", step.do, got, step.want)
		}
	}
}
