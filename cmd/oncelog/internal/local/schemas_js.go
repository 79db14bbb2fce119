package local

import (
	"log/slog"
	"net/http"
)

// SchemaRegistry returns a handler that always responds with 404. No client can reach a registry in a browser tab, and
// its libraries would make the program larger.
func (Here) SchemaRegistry(*slog.Logger) http.Handler { return http.NotFoundHandler() }
