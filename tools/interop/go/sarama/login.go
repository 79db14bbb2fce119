package main

import (
	"github.com/IBM/sarama"
	"github.com/oncelog/oncelog/tools/interop/go/login"
	"github.com/xdg-go/scram"
)

// logIn adds the TLS and SASL settings from the environment to c. It does nothing if there is no login.
func logIn(c *sarama.Config) error {
	l := login.Get()
	config, err := l.TLS()
	if config == nil || err != nil {
		return err
	}
	c.Net.TLS.Enable, c.Net.TLS.Config = true, config
	c.Net.SASL.Enable, c.Net.SASL.Mechanism = l.Mechanism != login.MTLS, sarama.SASLMechanism(l.Mechanism)
	c.Net.SASL.User, c.Net.SASL.Password = l.User, l.Password
	c.Net.SASL.TokenProvider = token(l.Token)
	c.Net.SASL.SCRAMClientGeneratorFunc = func() sarama.SCRAMClient {
		if l.Mechanism == sarama.SASLTypeSCRAMSHA256 {
			return &scramClient{hash: scram.SHA256}
		}
		return &scramClient{hash: scram.SHA512}
	}
	return nil
}

type token string

func (t token) Token() (*sarama.AccessToken, error) {
	return &sarama.AccessToken{Token: string(t)}, nil
}

// A scramClient implements the SCRAM exchange, which sarama leaves to its users.
type scramClient struct {
	*scram.ClientConversation
	hash scram.HashGeneratorFcn
}

func (c *scramClient) Begin(user, password, authzID string) error {
	client, err := c.hash.NewClient(user, password, authzID)
	if err == nil {
		c.ClientConversation = client.NewConversation()
	}
	return err
}
