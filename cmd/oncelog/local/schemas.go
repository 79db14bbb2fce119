//go:build !js

package local

import (
	"log/slog"
	"net/http"

	"github.com/oncelog/oncelog/broker/auth"
	"github.com/oncelog/oncelog/broker/console"
	"github.com/oncelog/oncelog/broker/registry"
	"github.com/oncelog/oncelog/broker/registry/serde"
	"github.com/oncelog/oncelog/protocol/iomutex"
)

// SchemaRegistry is one that asks any broker that runs.
func (h Here) SchemaRegistry(logger *slog.Logger) http.Handler {
	return registry.New(func() registry.Broker {
		if b := h.Healthy(); b != nil {
			return b
		}
		return nil
	}, logger)
}

// OpenRegistry gives the cluster a schema registry. The console page uses it as the brokers themselves would.
func (c *Cluster) OpenRegistry(own auth.Client, logger *slog.Logger) {
	c.registry = c.Brokers.SchemaRegistry(logger)
	schemas := serde.Within(c.registry, own.User, own.Password)
	c.decode = DecoderOf(schemas)
	c.encode = encoderOf(c.registry, own)
	c.text = TextOf(schemas)
	c.getSchemas = schemas.Get
}

// TextOf returns the function with which the page decodes keys and values.
func TextOf(schemas *serde.Client) console.Text {
	converting := iomutex.New() // the memory limit of a conversion is for one record
	return func(topic string, life [16]byte, key bool, b []byte) []byte {
		if len(b) == 0 || b[0] != 0 {
			return b // it names no schema
		}
		converting.Lock()
		defer converting.Unlock()
		if json, err := schemas.Decode(serde.Place{Topic: topic, Key: key, Life: life}, b); err == nil && json != nil {
			return json
		}
		return b // the page has no room for a reason; oncelog consume gives it
	}
}
