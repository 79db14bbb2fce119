// Package auth authenticates clients, by a certificate (TLS) or by a login (SASL).
//
// It reads Kafka's settings, key stores, JAAS lines and tokens, and does not handle connections: a TLS provides
// configurations for package crypto/tls, and an Exchange responds to the tokens of one login. Cryptography comes from
// the standard library and from the libraries for SCRAM, JOSE and key stores.
package auth
