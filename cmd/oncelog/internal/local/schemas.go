//go:build !js

package local

import (
	"log/slog"
	"net/http"

	"github.com/oncelog/oncelog/broker/registry"
	"github.com/oncelog/oncelog/internal/auth"
	"github.com/oncelog/oncelog/internal/iomutex"
	"github.com/oncelog/oncelog/internal/schema/serde"
	"github.com/oncelog/oncelog/testkit/console"
)

// SchemaRegistry returns the handler of a schema registry that stores its schemas through any running broker.
func (h Here) SchemaRegistry(logger *slog.Logger) http.Handler {
	return registry.New(func() registry.Broker {
		if b := h.Healthy(); b != nil {
			return b
		}
		return nil
	}, logger)
}

// OpenRegistry creates the cluster's schema registry, and the decoders and the encoder for the console page, which use
// it with the brokers' own credentials.
func (c *Cluster) OpenRegistry(own auth.Client, logger *slog.Logger) {
	c.registry = c.Brokers.SchemaRegistry(logger)
	schemas := serde.Within(c.registry, own.User, own.Password)
	c.decode = DecoderOf(schemas)
	c.encode = encoderOf(c.registry, own)
	c.text = TextOf(serde.Within(c.registry, own.User, own.Password)) // it gives up early, and a search must not inherit that failure
	c.getSchemas = schemas.Get
}

// TextOf returns the function with which the console page decodes keys and values to JSON, using the registry's
// schemas. That function returns the bytes unchanged if it cannot decode them.
func TextOf(schemas *serde.Client) console.Text {
	converting := iomutex.New() // the memory limit of a conversion is for one record
	return func(topic string, topicID [16]byte, key bool, b []byte) []byte {
		if len(b) == 0 || b[0] != 0 {
			return b // it has no schema id
		}
		converting.Lock()
		defer converting.Unlock()
		if json, err := schemas.Decode(serde.Place{Topic: topic, Key: key, Life: topicID}, b); err == nil && json != nil {
			return json
		}
		return b // the page cannot show the reason; oncelog consume does
	}
}
