package auth

import (
	"crypto/hmac"
	"crypto/pbkdf2"
	"crypto/rand"
	"crypto/sha256"
	"crypto/sha512"
	"hash"
	"slices"
	"strings"
)

// A Credential holds the SCRAM keys that a broker stores for a user. It does not contain the password.
type Credential struct {
	Salt       []byte `json:"salt"`
	StoredKey  []byte `json:"storedKey"`
	ServerKey  []byte `json:"serverKey"`
	Iterations int32  `json:"iterations"`
}

var scramHashes = map[string]func() hash.Hash{ScramSHA256: sha256.New, ScramSHA512: sha512.New}

// The bounds and the default for the iteration count of a SCRAM credential. Source: ScramMechanism, ScramControlManager.
const (
	MinIterations     = 4096
	DefaultIterations = 8192
	MaxIterations     = 16384
)

// NewCredential derives the SCRAM credential to store from a password that the client has already salted, as in
// AlterUserScramCredentials (RFC 5802, 3). Source: ScramFormatter.
func NewCredential(mechanism string, salt, salted []byte, iterations int32) Credential {
	stored := scramHashes[mechanism]()
	stored.Write(scramHMAC(mechanism, salted, "Client Key"))
	return Credential{Salt: salt, StoredKey: stored.Sum(nil), ServerKey: scramHMAC(mechanism, salted, "Server Key"), Iterations: iterations}
}

func scramHMAC(mechanism string, key []byte, text string) []byte {
	mac := hmac.New(scramHashes[mechanism], key)
	mac.Write([]byte(text))
	return mac.Sum(nil)
}

// HashPassword derives the SCRAM credential to store from a plain password, with a new random salt. Like Kafka and its
// clients, it uses the password's bytes without the normalization of RFC 5802.
func HashPassword(mechanism, password string, iterations int32) (Credential, error) {
	salt := make([]byte, 16)
	if _, err := rand.Read(salt); err != nil {
		return Credential{}, err
	}
	hash := scramHashes[mechanism]
	salted, err := pbkdf2.Key(hash, password, salt, int(iterations), hash().Size())
	return NewCredential(mechanism, salt, salted, iterations), err
}

// kafkaSalt holds the characters from which kafka-configs builds salts.
const kafkaSalt = "0123456789abcdefghijklmnopqrstuvwxyz"

// MadeUpCredential returns a fake SCRAM credential for a user that does not exist. Its salt is the same on every call
// and has the same form as that of other, a real credential, so it does not reveal which users exist. No password
// matches it.
func MadeUpCredential(mechanism, user string, other Credential) Credential {
	secret := scramHMAC(mechanism, other.ServerKey, "salt of "+user)
	salt := make([]byte, len(other.Salt))
	letters := !slices.ContainsFunc(other.Salt, func(c byte) bool { return !strings.ContainsRune(kafkaSalt, rune(c)) })
	for i := range salt {
		if salt[i] = secret[i%len(secret)]; letters {
			salt[i] = kafkaSalt[int(salt[i])%len(kafkaSalt)]
		}
	}
	return Credential{Salt: salt, StoredKey: secret, ServerKey: secret, Iterations: other.Iterations}
}
