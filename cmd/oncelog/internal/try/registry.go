package try

import (
	"fmt"
	"log/slog"
	"net"
	"net/http"

	"github.com/oncelog/oncelog/broker/registry"
	"github.com/oncelog/oncelog/cmd/oncelog/internal/local"
	"github.com/oncelog/oncelog/internal/schema/serde"
)

// An openBroker admits every request to the schema registry. The logins of a try apply only to its brokers.
type openBroker struct{ registry.Broker }

func (openBroker) AdmitToSchemas(*http.Request, bool) error { return nil }

// openRegistry starts an empty schema registry for the run on a loopback port.
func (c *cluster) openRegistry() error {
	l, err := net.Listen("tcp", "127.0.0.1:0")
	if err != nil {
		return fmt.Errorf("listen for the schema registry: %w", err)
	}
	c.schemasAt = "http://" + l.Addr().String()
	handler := registry.New(func() registry.Broker {
		if found := (local.Here{Rig: &c.rig}).Healthy(); found != nil {
			return openBroker{found}
		}
		return nil
	}, slog.New(slog.DiscardHandler))
	c.schemas = &http.Server{Handler: local.OnlyLocal(handler)}
	c.schemaClient = serde.Within(handler, "", "")
	go func() { _ = c.schemas.Serve(l) }() // it returns when the run closes the server
	return nil
}
