package main

import (
	"time"

	"github.com/oncelog/oncelog/tools/interop/go/login"
	"github.com/segmentio/kafka-go"
	"github.com/segmentio/kafka-go/sasl"
	"github.com/segmentio/kafka-go/sasl/plain"
	"github.com/segmentio/kafka-go/sasl/scram"
)

// connect returns the transport and the dialer, with the TLS and SASL settings from the environment, for kafka-go's
// clients, writers and readers.
func connect() (*kafka.Transport, *kafka.Dialer, error) {
	l := login.Get()
	config, err := l.TLS()
	if config == nil || err != nil {
		return &kafka.Transport{}, kafka.DefaultDialer, err
	}
	var mechanism sasl.Mechanism = plain.Mechanism{Username: l.User, Password: l.Password}
	switch l.Mechanism {
	case login.MTLS:
		mechanism = nil
	case "SCRAM-SHA-256":
		mechanism, err = scram.Mechanism(scram.SHA256, l.User, l.Password)
	case "SCRAM-SHA-512":
		mechanism, err = scram.Mechanism(scram.SHA512, l.User, l.Password)
	}
	return &kafka.Transport{TLS: config, SASL: mechanism}, &kafka.Dialer{Timeout: 10 * time.Second, DualStack: true, TLS: config, SASLMechanism: mechanism}, err
}
