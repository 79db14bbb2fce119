package main

import (
	"context"
	"net/http"
	"strings"
	"syscall/js"
)

// serveRequest serves an HTTP request that the web page posted to this Web Worker as {method, path, body, port}. It
// posts handler's {status, headers} to the message port, then the body in chunks, then null. Any message from the page
// on the port cancels the request.
func serveRequest(handler http.Handler, req js.Value) {
	ctx, cancel := context.WithCancel(context.Background())
	defer cancel()
	port := req.Get("port")
	gone := js.FuncOf(func(js.Value, []js.Value) any {
		cancel()
		return nil
	})
	defer gone.Release()
	port.Set("onmessage", gone)
	w := &response{port: port, header: http.Header{}}
	url, body := "http://localhost/"+req.Get("path").String(), strings.NewReader(req.Get("body").String())
	request, err := http.NewRequestWithContext(ctx, req.Get("method").String(), url, body)
	if err != nil {
		http.Error(w, err.Error(), http.StatusBadRequest)
	} else {
		request.Header.Set("Content-Type", "application/json")
		handler.ServeHTTP(w, request)
	}
	w.WriteHeader(http.StatusOK)
	port.Set("onmessage", js.Null())
	port.Call("postMessage", js.Null())
}

// A response is an http.ResponseWriter that posts to a message port.
type response struct {
	port   js.Value
	header http.Header
	begun  bool
}

func (r *response) Header() http.Header { return r.header }

func (r *response) WriteHeader(status int) {
	if r.begun {
		return
	}
	r.begun = true
	headers := map[string]any{}
	for name := range r.header {
		headers[name] = r.header.Get(name)
	}
	r.port.Call("postMessage", map[string]any{"status": status, "headers": headers})
}

func (r *response) Write(b []byte) (int, error) {
	r.WriteHeader(http.StatusOK)
	content := js.Global().Get("Uint8Array").New(len(b))
	js.CopyBytesToJS(content, b)
	r.port.Call("postMessage", content, []any{content.Get("buffer")})
	return len(b), nil
}

// Flush does nothing, because each Write is posted immediately.
func (r *response) Flush() {}
