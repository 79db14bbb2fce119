package auth

import (
	"bytes"
	"crypto"
	"crypto/tls"
	"crypto/x509"
	"encoding/asn1"
	"encoding/pem"
	"errors"
	"fmt"
	"strings"

	"github.com/oncelog/oncelog/internal/lazy"
	"github.com/oncelog/oncelog/internal/textfile"
)

// isPEM reports whether content is text with the start of a PEM block.
func isPEM(content []byte) bool {
	text, err := textfile.Clean(content)
	return err == nil && bytes.Contains(text, []byte("-----BEGIN "))
}

// pemPair builds a TLS certificate from a PEM certificate chain, leaf first, and the first private key in keys, which
// is decrypted with password if necessary.
func pemPair(chain, keys []byte, password string) (*tls.Certificate, error) {
	certificates, err := blocks(chain)
	if err != nil {
		return nil, err
	}
	all, err := blocks(keys)
	if err != nil {
		return nil, err
	}
	pair := new(tls.Certificate)
	for _, block := range certificates {
		if block.Type == "CERTIFICATE" {
			pair.Certificate = append(pair.Certificate, block.Bytes)
		}
	}
	if len(pair.Certificate) == 0 {
		return nil, errors.New("no PEM certificate found")
	}
	for _, block := range all {
		if !strings.HasSuffix(block.Type, "PRIVATE KEY") {
			continue
		}
		key, err := parseKey(block, password)
		if err != nil {
			return nil, err
		}
		pair.PrivateKey = key
		return checkedPair(pair)
	}
	return nil, errors.New("no PEM private key found")
}

func parseKey(block *pem.Block, password string) (key crypto.PrivateKey, err error) {
	switch {
	case block.Headers["DEK-Info"] != "":
		return nil, errors.New("the private key is encrypted in an old way; convert it with openssl pkcs8 -topk8")
	case block.Type == "ENCRYPTED PRIVATE KEY":
		if password == "" {
			return nil, errors.New("the private key is encrypted; set ssl.key.password")
		}
		key, err = decryptKey(block.Bytes, password)
	case block.Type == "RSA PRIVATE KEY":
		key, err = x509.ParsePKCS1PrivateKey(block.Bytes)
	case block.Type == "EC PRIVATE KEY":
		key, err = x509.ParseECPrivateKey(block.Bytes)
	default:
		key, err = x509.ParsePKCS8PrivateKey(block.Bytes)
	}
	if err != nil {
		return nil, fmt.Errorf("private key: %w", err)
	}
	return key, nil
}

// pemMark matches the BEGIN or END line of a PEM block.
var pemMark = lazy.Regexp(`(-----(?:BEGIN|END) [^-\n]*-----)[ \t]*\n?`)

// blocks decodes all PEM blocks in content, and returns an error if any is damaged. It accepts spaces in place of line
// breaks, as in the value of a setting.
func blocks(content []byte) (all []*pem.Block, err error) {
	text, err := textfile.Clean(content)
	if err != nil {
		return nil, err
	}
	lines := bytes.Split(text, []byte("\n"))
	for i, line := range lines {
		lines[i] = bytes.TrimSpace(line) // they may be indented, as in YAML
	}
	text = pemMark().ReplaceAll(bytes.Join(lines, []byte("\n")), []byte("\n$1\n"))
	for block, rest := pem.Decode(text); block != nil; block, rest = pem.Decode(rest) {
		switch block.Type {
		case "X509 CERTIFICATE": // as old programs write it
			block.Type = "CERTIFICATE"
		case "TRUSTED CERTIFICATE": // openssl appends trust settings to it
			var certificate asn1.RawValue
			if _, err := asn1.Unmarshal(block.Bytes, &certificate); err != nil {
				return nil, err
			}
			block.Type, block.Bytes = "CERTIFICATE", certificate.FullBytes
		}
		if block.Type == "CERTIFICATE" {
			if _, err := asn1.Unmarshal(block.Bytes, new(asn1.RawValue)); err != nil {
				return nil, fmt.Errorf("a PEM certificate is damaged: %w", err)
			}
		}
		all = append(all, block)
	}
	// pem.Decode skips what it cannot read.
	if marked := max(bytes.Count(text, []byte("-----BEGIN ")), bytes.Count(text, []byte("-----END "))); marked > len(all) {
		return nil, fmt.Errorf("%d of %d PEM blocks are damaged: a character or a line is missing or wrong", marked-len(all), marked)
	}
	return all, nil
}

func pemPool(content []byte) (*x509.CertPool, error) {
	found, err := blocks(content)
	if err != nil {
		return nil, err
	}
	var all []*x509.Certificate
	for _, block := range found {
		if block.Type != "CERTIFICATE" {
			continue
		}
		one, err := x509.ParseCertificate(block.Bytes)
		if err != nil {
			return nil, err
		}
		all = append(all, one)
	}
	return poolOf(all)
}
