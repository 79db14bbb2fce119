package auth

import (
	"bytes"
	"crypto"
	"crypto/hmac"
	"crypto/sha1"
	"crypto/sha256"
	"crypto/sha512"
	"crypto/x509"
	"crypto/x509/pkix"
	"encoding/asn1"
	"errors"
	"fmt"
	"hash"
	"slices"
)

// The structures of RFC 7292, 4.
type pkcs12File struct {
	Version  int
	AuthSafe pkcs12Content
	MAC      struct {
		Digest struct {
			Algorithm pkix.AlgorithmIdentifier
			Value     []byte
		}
		Salt       []byte
		Iterations int `asn1:"optional,default:1"`
	} `asn1:"optional"`
}

type pkcs12Content struct {
	Type    asn1.ObjectIdentifier
	Content asn1.RawValue `asn1:"tag:0,explicit,optional"`
}

type pkcs12Bag struct {
	Type       asn1.ObjectIdentifier
	Value      asn1.RawValue `asn1:"tag:0,explicit"`
	Attributes []struct {
		Type  asn1.ObjectIdentifier
		Value asn1.RawValue `asn1:"set"`
	} `asn1:"set,optional"`
}

const (
	oidData          = "1.2.840.113549.1.7.1"
	oidEncryptedData = "1.2.840.113549.1.7.6"
	oidKeyBag        = "1.2.840.113549.1.12.10.1.1"
	oidEncryptedKey  = "1.2.840.113549.1.12.10.1.2"
	oidCertBag       = "1.2.840.113549.1.12.10.1.3"
	oidTrusted       = "2.16.840.1.113894.746875.1.1" // Java's attribute of a trusted certificate
)

// openLength is the start of a file with an indefinite length, which BER allows and DER does not.
var openLength = []byte{0x30, 0x80}

// readPKCS12 returns the entries of a PKCS12 key store, whichever program wrote it. password opens the store, and
// keyPassword its private keys.
//
// Go's libraries read only one key, and do not report which certificates Java trusts. Trusting all
// of them would admit more clients than Kafka does.
func readPKCS12(content []byte, password, keyPassword string) ([]storeEntry, error) {
	var file pkcs12File
	var safe []byte
	if bytes.HasPrefix(content, openLength) {
		return nil, errors.New("it is a PKCS12 file in BER, as Bouncy Castle and NSS write it; convert it with keytool -importkeystore")
	}
	if _, err := asn1.Unmarshal(content, &file); err != nil {
		return nil, errors.New("it is not a PKCS12 file, or it is damaged")
	}
	if _, err := asn1.Unmarshal(file.AuthSafe.Content.Bytes, &safe); err != nil || file.AuthSafe.Type.String() != oidData {
		return nil, errors.New("it is a PKCS12 file of a kind that is not supported; make one that is protected by a password")
	}
	if err := file.checkMAC(safe, password); err != nil {
		return nil, err
	}
	var parts []pkcs12Content
	if _, err := asn1.Unmarshal(safe, &parts); err != nil {
		return nil, err
	}
	var bags []pkcs12Bag
	for _, part := range parts {
		inside, err := part.open(password)
		if err != nil {
			return nil, err
		}
		var some []pkcs12Bag
		if _, err := asn1.Unmarshal(inside, &some); err != nil {
			return nil, err
		}
		bags = append(bags, some...)
	}
	return pkcs12Entries(bags, keyPassword)
}

var macHashes = map[string]func() hash.Hash{
	"1.3.14.3.2.26": sha1.New, "2.16.840.1.101.3.4.2.4": sha256.New224, "2.16.840.1.101.3.4.2.1": sha256.New, "2.16.840.1.101.3.4.2.2": sha512.New384,
	"2.16.840.1.101.3.4.2.3": sha512.New, "2.16.840.1.101.3.4.2.5": sha512.New512_224, "2.16.840.1.101.3.4.2.6": sha512.New512_256,
}

// checkMAC verifies the password and the integrity of the file's contents, safe. It accepts a file without a MAC.
func (f *pkcs12File) checkMAC(safe []byte, password string) error {
	if len(f.MAC.Digest.Algorithm.Algorithm) == 0 {
		return nil
	}
	id := f.MAC.Digest.Algorithm.Algorithm.String()
	newHash, ok := macHashes[id]
	if !ok {
		return fmt.Errorf("its checksum (%s) is not supported; use SHA-256", id)
	}
	if err := checkHashed(f.MAC.Iterations); err != nil {
		return err
	}
	mac := hmac.New(newHash, pkcs12Key(newHash, password, f.MAC.Salt, f.MAC.Iterations, 3, newHash().Size()))
	mac.Write(safe)
	if !hmac.Equal(mac.Sum(nil), f.MAC.Digest.Value) {
		return errPassword
	}
	return nil
}

// open returns the contents of one part of a PKCS12 file, decrypted with password if necessary.
func (c pkcs12Content) open(password string) (inside []byte, err error) {
	switch c.Type.String() {
	case oidData:
		_, err = asn1.Unmarshal(c.Content.Bytes, &inside)
		return inside, err
	case oidEncryptedData:
		var e struct {
			Version int
			Content struct {
				Type      asn1.ObjectIdentifier
				Algorithm pkix.AlgorithmIdentifier
				Data      []byte `asn1:"tag:0,optional"`
			}
		}
		if _, err := asn1.Unmarshal(c.Content.Bytes, &e); err != nil {
			return nil, err
		}
		return decrypt(e.Content.Algorithm, e.Content.Data, password)
	}
	return nil, errors.New("it is encrypted with a certificate; use a password")
}

// pkcs12Entries returns the private keys in bags, with their certificate chains, and the trusted certificates. Other
// entries, such as secret keys, are ignored.
func pkcs12Entries(bags []pkcs12Bag, keyPassword string) (entries []storeEntry, err error) {
	var all []*x509.Certificate
	for _, bag := range bags {
		switch bag.Type.String() {
		case oidKeyBag:
			key, err := x509.ParsePKCS8PrivateKey(bag.Value.Bytes)
			entries = append(entries, storeEntry{key: key, locked: err})
		case oidEncryptedKey:
			key, err := decryptKey(bag.Value.Bytes, keyPassword)
			entries = append(entries, storeEntry{key: key, locked: err})
		case oidCertBag:
			var c struct {
				Type asn1.ObjectIdentifier
				Data []byte `asn1:"tag:0,explicit"`
			}
			if _, err := asn1.Unmarshal(bag.Value.Bytes, &c); err != nil {
				return nil, err
			}
			certificate, err := x509.ParseCertificate(c.Data)
			if err != nil {
				return nil, err
			}
			all = append(all, certificate)
			if bag.has(oidTrusted) {
				entries = append(entries, storeEntry{chain: []*x509.Certificate{certificate}})
			}
		}
	}
	for i, e := range entries {
		if e.key != nil {
			entries[i].chain = chainOf(e.key, all)
		}
	}
	return entries, nil
}

func (b *pkcs12Bag) has(attribute string) bool {
	for _, a := range b.Attributes {
		if a.Type.String() == attribute {
			return true
		}
	}
	return false
}

// chainOf returns the certificate chain of key from all: the key's own certificate first, then each issuer in order.
func chainOf(key crypto.PrivateKey, all []*x509.Certificate) (chain []*x509.Certificate) {
	next := slices.IndexFunc(all, func(c *x509.Certificate) bool { return belongs(key, c) })
	for next >= 0 && len(chain) < len(all) {
		last := all[next]
		chain = append(chain, last)
		next = slices.IndexFunc(all, func(c *x509.Certificate) bool {
			return bytes.Equal(c.RawSubject, last.RawIssuer) && !bytes.Equal(last.RawSubject, last.RawIssuer)
		})
	}
	return chain
}

// decryptKey decrypts and parses an encrypted PKCS #8 private key.
func decryptKey(der []byte, password string) (crypto.PrivateKey, error) {
	var encrypted struct {
		Algorithm pkix.AlgorithmIdentifier
		Data      []byte
	}
	if _, err := asn1.Unmarshal(der, &encrypted); err != nil {
		return nil, err
	}
	plain, err := decrypt(encrypted.Algorithm, encrypted.Data, password)
	if err != nil {
		return nil, err
	}
	var any asn1.RawValue
	if rest, err := asn1.Unmarshal(plain, &any); err != nil || len(rest) > 0 {
		return nil, errPassword // one in 256 wrong passwords yields valid padding
	}
	return x509.ParsePKCS8PrivateKey(plain)
}
