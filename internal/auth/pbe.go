package auth

import (
	"bytes"
	"crypto/aes"
	"crypto/cipher"
	"crypto/des"
	"crypto/md5"
	"crypto/pbkdf2"
	"crypto/rc4"
	"crypto/sha1"
	"crypto/sha256"
	"crypto/sha512"
	"crypto/x509/pkix"
	"encoding/asn1"
	"errors"
	"fmt"
	"hash"
	"slices"
	"unicode/utf16"

	"golang.org/x/crypto/scrypt"
)

// Keys and key stores are encrypted with a password. New ones use PBES2. Older programs use the ciphers of PKCS #12
// (RFC 7292, B and C), which are the only ones that Kafka can read in PEM keys (Java 17).

var errPassword = errors.New("the password is wrong")

// maxHashed limits the iteration count of password hashing, since a broken file could demand years of work.
const maxHashed = 1_000_000

// maxScrypt limits the cost of scrypt likewise: eight times what openssl uses, and up to 128 MiB of memory.
const maxScrypt = 1 << 20

// A passwordCipher is a cipher whose key is derived from a password.
type passwordCipher struct {
	keySize int // bytes
	block   func(key []byte) (cipher.Block, error)
}

var pkcs12Ciphers = map[string]passwordCipher{
	"1.2.840.113549.1.12.1.1": {keySize: 16}, // RC4
	"1.2.840.113549.1.12.1.2": {keySize: 5},
	"1.2.840.113549.1.12.1.3": {24, des.NewTripleDESCipher},
	"1.2.840.113549.1.12.1.5": {16, newRC2},
	"1.2.840.113549.1.12.1.6": {5, newRC2},
}

var pbes2Ciphers = map[string]passwordCipher{
	"1.2.840.113549.3.7":      {24, des.NewTripleDESCipher},
	"2.16.840.1.101.3.4.1.2":  {16, aes.NewCipher},
	"2.16.840.1.101.3.4.1.22": {24, aes.NewCipher},
	"2.16.840.1.101.3.4.1.42": {32, aes.NewCipher},
}

var pbkdf2Hashes = map[string]func() hash.Hash{
	"": sha1.New, "1.2.840.113549.2.7": sha1.New, "1.2.840.113549.2.8": sha256.New224, "1.2.840.113549.2.9": sha256.New,
	"1.2.840.113549.2.10": sha512.New384, "1.2.840.113549.2.11": sha512.New,
}

const (
	oidPBES2  = "1.2.840.113549.1.5.13"
	oidPBKDF2 = "1.2.840.113549.1.5.12"
	oidScrypt = "1.3.6.1.4.1.11591.4.11"
	oidMD5DES = "1.2.840.113549.1.5.3"
)

// decrypt decrypts data that was encrypted with a password by the given algorithm: PBES2, MD5 with DES, or one of the
// PKCS #12 ciphers.
func decrypt(algorithm pkix.AlgorithmIdentifier, data []byte, password string) ([]byte, error) {
	id := algorithm.Algorithm.String()
	if id == oidPBES2 {
		return decryptPBES2(algorithm.Parameters.FullBytes, data, password)
	}
	var p struct {
		Salt       []byte
		Iterations int
	}
	c, ok := pkcs12Ciphers[id]
	if !ok && id != oidMD5DES {
		return nil, fmt.Errorf("its encryption (%s) is not supported; encrypt it with AES", id)
	}
	if _, err := asn1.Unmarshal(algorithm.Parameters.FullBytes, &p); err != nil {
		return nil, err
	}
	if err := checkHashed(p.Iterations); err != nil {
		return nil, err
	}
	if id == oidMD5DES { // RFC 8018, 6.1
		key := append([]byte(password), p.Salt...)
		for range p.Iterations {
			sum := md5.Sum(key)
			key = sum[:]
		}
		if len(key) != md5.Size {
			return nil, errPassword
		}
		return decryptBlocks(des.NewCipher, key[:8], key[8:], data)
	}
	key := pkcs12Key(sha1.New, password, p.Salt, p.Iterations, 1, c.keySize)
	if c.block != nil {
		return decryptBlocks(c.block, key, pkcs12Key(sha1.New, password, p.Salt, p.Iterations, 2, des.BlockSize), data)
	}
	stream, err := rc4.NewCipher(key)
	if err != nil {
		return nil, err
	}
	plain := make([]byte, len(data))
	stream.XORKeyStream(plain, data)
	return plain, nil
}

func checkHashed(times int) error {
	if times < 1 || times > maxHashed {
		return fmt.Errorf("it says that its password is hashed %d times; the limit is %d", times, maxHashed)
	}
	return nil
}

// decryptPBES2 decrypts data with password and the DER-encoded PBES2 parameters (RFC 8018, 6.2).
func decryptPBES2(parameters, data []byte, password string) ([]byte, error) {
	var p struct{ Derivation, Encryption pkix.AlgorithmIdentifier }
	var iv []byte
	if _, err := asn1.Unmarshal(parameters, &p); err != nil {
		return nil, err
	}
	c, ok := pbes2Ciphers[p.Encryption.Algorithm.String()]
	derive := map[string]func(parameters []byte, password string, size int) ([]byte, error){oidPBKDF2: pbkdf2Key, oidScrypt: scryptKey}[p.Derivation.Algorithm.String()]
	if !ok || derive == nil {
		return nil, fmt.Errorf("its encryption (%v with %v) is not supported; use AES in CBC mode, and PBKDF2", p.Encryption.Algorithm, p.Derivation.Algorithm)
	}
	if _, err := asn1.Unmarshal(p.Encryption.Parameters.FullBytes, &iv); err != nil {
		return nil, err
	}
	key, err := derive(p.Derivation.Parameters.FullBytes, password, c.keySize)
	if err != nil {
		return nil, err
	}
	return decryptBlocks(c.block, key, iv, data)
}

// pbkdf2Key derives a key of size bytes from password, with the DER-encoded PBKDF2 parameters (RFC 8018, A.2).
func pbkdf2Key(parameters []byte, password string, size int) ([]byte, error) {
	var p struct {
		Salt       []byte
		Iterations int
		KeySize    int                      `asn1:"optional"`
		Hash       pkix.AlgorithmIdentifier `asn1:"optional"`
	}
	if _, err := asn1.Unmarshal(parameters, &p); err != nil {
		return nil, err
	}
	hashed, ok := pbkdf2Hashes[p.Hash.Algorithm.String()]
	if !ok {
		return nil, fmt.Errorf("it hashes its password with %v, which is not supported; use SHA-256", p.Hash.Algorithm)
	}
	if err := checkHashed(p.Iterations); err != nil {
		return nil, err
	}
	return pbkdf2.Key(hashed, password, p.Salt, p.Iterations, size)
}

// scryptKey derives a key of size bytes from password, with the DER-encoded scrypt parameters (RFC 7914, 7).
func scryptKey(parameters []byte, password string, size int) ([]byte, error) {
	var p struct {
		Salt                       []byte
		Cost, BlockSize, Parallels int
		KeySize                    int `asn1:"optional"`
	}
	if _, err := asn1.Unmarshal(parameters, &p); err != nil {
		return nil, err
	}
	low, high := min(p.Cost, p.BlockSize, p.Parallels), max(p.Cost, p.BlockSize, p.Parallels)
	if low < 1 || high > maxScrypt || int64(p.Cost)*int64(p.BlockSize)*int64(p.Parallels) > maxScrypt {
		return nil, fmt.Errorf("its scrypt parameters N=%d, r=%d, p=%d are not supported; their product must be at most %d", p.Cost, p.BlockSize, p.Parallels, maxScrypt)
	}
	return scrypt.Key([]byte(password), p.Salt, p.Cost, p.BlockSize, p.Parallels, size)
}

// decryptBlocks decrypts data in CBC mode and removes the padding. It returns errPassword if the padding is invalid.
func decryptBlocks(newBlock func([]byte) (cipher.Block, error), key, iv, data []byte) ([]byte, error) {
	block, err := newBlock(key)
	if err != nil {
		return nil, err
	}
	size := block.BlockSize()
	if len(iv) != size || len(data) == 0 || len(data)%size != 0 {
		return nil, errors.New("its encrypted part is damaged")
	}
	plain := make([]byte, len(data))
	cipher.NewCBCDecrypter(block, iv).CryptBlocks(plain, data)
	padding := int(plain[len(plain)-1])
	if padding == 0 || padding > size || !bytes.Equal(plain[len(plain)-padding:], bytes.Repeat([]byte{byte(padding)}, padding)) {
		return nil, errPassword
	}
	return plain[:len(plain)-padding], nil
}

// pkcs12Key derives size bytes of key material from password (RFC 7292, B.2). use is 1 for an encryption key, 2 for an
// IV, and 3 for a MAC key.
func pkcs12Key(newHash func() hash.Hash, password string, salt []byte, iterations int, use byte, size int) (key []byte) {
	h := newHash()
	block := h.BlockSize()
	var text []byte
	for _, unit := range append(utf16.Encode([]rune(password)), 0) {
		text = append(text, byte(unit>>8), byte(unit))
	}
	input := append(fill(salt, block), fill(text, block)...)
	for {
		h.Reset()
		h.Write(bytes.Repeat([]byte{use}, block))
		h.Write(input)
		sum := h.Sum(nil)
		for range iterations - 1 {
			h.Reset()
			h.Write(sum)
			sum = h.Sum(sum[:0])
		}
		if key = append(key, sum...); len(key) >= size {
			return key[:size]
		}
		added := fill(sum, block)[:block]
		for part := range slices.Chunk(input, block) { // part += added + 1
			carry := 1
			for i := block - 1; i >= 0; i-- {
				carry += int(part[i]) + int(added[i])
				part[i], carry = byte(carry), carry>>8
			}
		}
	}
}

// fill returns b repeated until its length reaches the next multiple of block.
func fill(b []byte, block int) []byte {
	if len(b) == 0 {
		return nil
	}
	size := (len(b) + block - 1) / block * block
	return bytes.Repeat(b, size/len(b)+1)[:size]
}
