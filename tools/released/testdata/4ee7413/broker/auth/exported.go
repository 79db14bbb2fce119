package auth

import context "context"
import tls "crypto/tls"

type Client struct {
	Bootstrap    []string
	TLS          *tls.Config
	Mechanism    string
	User         string
	Password     string
	Token        func(context.Context) (string, error)
	RegistryUser string
	SharesLogin  bool
}
