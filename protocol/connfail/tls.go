package connfail

import (
	"bytes"
	"crypto/tls"
	"crypto/x509"
	"errors"
	"fmt"
	"io"
	"net"
	"slices"
	"strings"
	"time"

	"github.com/oncelog/oncelog/internal/oserr"
	"github.com/oncelog/oncelog/internal/pagelookup"
	"github.com/oncelog/oncelog/protocol"
)

// tlsHandshake is the first bytes that a TLS client sends.
var tlsHandshake = []byte{0x16, 0x03}

// fatalAlert is the start of an unencrypted fatal TLS alert. The alert's number follows.
var fatalAlert = []byte{0x15, 0x03, 0x03, 0, 2, 2}

// internalError is the number of the TLS alert internal_error.
const internalError = 80

// maxHead is how many of a client's first bytes are kept: enough for the header of a request, with its client id.
const maxHead = 256

// UnexpectedTLS returns an *Error if first, the start of a connection to a listener without TLS, begins a TLS handshake.
// security is the listener's protocol.
func UnexpectedTLS(first []byte, security string) error {
	if !bytes.HasPrefix(first, tlsHandshake) {
		return nil
	}
	cause := fmt.Errorf("the client uses TLS, but the security protocol of this listener is %s", security)
	return &Error{Kind: WrongProtocol, Mechanism: "TLS", Cause: cause}
}

// A RawConn is the connection below a TLS server. It records what is needed to explain a failed handshake.
type RawConn struct {
	net.Conn
	first []byte         // bytes that TLS has not read yet
	head  []byte         // the first bytes that it has read
	alert tls.AlertError // the alert of a client that aborted; 0 if it was encrypted
}

// Await blocks until the client has sent its first byte, which may be long after it has connected, and keeps that byte for Read.
func (c *RawConn) Await() error {
	first := make([]byte, 1)
	n, err := c.Conn.Read(first)
	c.first = first[:n]
	return err
}

// Read returns the byte that Await has read, and then reads from the connection. It also records an unencrypted fatal TLS alert.
// OpenSSL sends such alerts when TLS 1.3 is already encrypted, so the handshake fails with "bad record MAC" whatever the alert is.
func (c *RawConn) Read(b []byte) (n int, err error) {
	if len(c.first) > 0 {
		n = copy(b, c.first)
		c.first = c.first[n:]
	} else {
		n, err = c.Conn.Read(b)
	}
	if last := len(fatalAlert); n == last+1 && bytes.HasPrefix(b, fatalAlert) {
		c.alert = tls.AlertError(b[last])
	}
	c.head = append(c.head, b[:min(n, maxHead-len(c.head))]...)
	return n, err
}

// Explain converts the error of the TLS handshake on c to an *Error with a readable cause. security is the listener's protocol.
// It returns net.ErrClosed for a client that just disconnects, as a health check does. A client that does not use TLS is sent an alert.
func (c *RawConn) Explain(err error, security string) error {
	if c.alert != 0 {
		err = fmt.Errorf("remote error: %w", c.alert)
	}
	failure := &Error{Kind: Handshake, Mechanism: "TLS", Cause: err}
	var invalid x509.CertificateInvalidError
	switch {
	case errors.Is(err, io.EOF), errors.Is(err, net.ErrClosed), oserr.IsReset(err):
		return net.ErrClosed
	case errors.Is(err, io.ErrClosedPipe), oserr.IsBrokenPipe(err): // it has left before the broker's part of the handshake
		return net.ErrClosed
	case errors.As(err, new(tls.RecordHeaderError)):
		_, _ = c.Write(append(slices.Clone(fatalAlert), internalError)) // as Java does; some clients recognize it
		return c.missingTLS(security)
	case errors.As(err, &invalid) && invalid.Reason == x509.Expired:
		whose := "the client's certificate"
		if invalid.Cert.IsCA {
			whose = "the certificate of the client's CA"
		}
		failure.Cause = fmt.Errorf("%s (%s) is valid only from %s to %s",
			whose, invalid.Cert.Subject, invalid.Cert.NotBefore.Format(time.DateOnly), invalid.Cert.NotAfter.Format(time.DateOnly))
	case strings.Contains(err.Error(), "remote error") && strings.Contains(err.Error(), "certificate"): // the alerts have no type
		failure.Kind = UntrustedBroker
		failure.Cause = fmt.Errorf(
			"the client does not accept the certificate of this listener: its CA, its host names or its dates (%w)", err)
	}
	return failure
}

// missingTLS returns the failure of a client that has sent plain text.
func (c *RawConn) missingTLS(security string) *Error {
	failure := &Error{
		Kind: WrongProtocol, Mechanism: "TLS",
		Cause: fmt.Errorf("the client does not use TLS, but the security protocol of this listener is %s", security),
	}
	const lengthSize = 4
	if request, _, err := protocol.ParseRequest(c.head[min(lengthSize, len(c.head)):]); err == nil {
		failure.Request = &request
	}
	isKafka := bytes.HasPrefix(c.head, []byte{0}) // a first request is far smaller than 16 MiB
	// A command that looks for the broker's page tries plain text, and then TLS.
	if !isKafka || failure.Request != nil && failure.Request.ClientName() == pagelookup.ClientID {
		failure.Kind = ""
	}
	return failure
}
