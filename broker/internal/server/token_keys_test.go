package server

import (
	"io"
	"net"
	"net/http"
	"net/http/httptest"
	"net/url"
	"strings"
	"testing"
)

func TestRedirectsToTheKeys(t *testing.T) {
	routes := http.NewServeMux()
	plain, secure := httptest.NewServer(routes), httptest.NewTLSServer(routes)
	defer plain.Close()
	defer secure.Close()
	routes.HandleFunc("/keys", func(w http.ResponseWriter, _ *http.Request) { _, _ = io.WriteString(w, "the keys") })
	routes.Handle("/moved", http.RedirectHandler("/keys", http.StatusMovedPermanently))
	routes.Handle("/loop", http.RedirectHandler("/loop", http.StatusFound))
	routes.Handle("/plain", http.RedirectHandler(plain.URL+"/keys", http.StatusFound))
	endpoints := &Endpoints{Dial: new(net.Dialer).DialContext}
	for address, want := range map[string]string{
		plain.URL + "/moved":  "the keys",
		secure.URL + "/moved": "the keys",
		secure.URL + "/plain": "without TLS",
		plain.URL + "/loop":   "more than 10 times",
	} {
		from, err := url.Parse(address)
		if err != nil {
			t.Fatal(err)
		}
		got, err := endpoints.fetchKeys(t.Context(), from, secure.Client().Transport.(*http.Transport).TLSClientConfig)
		if err != nil {
			got = []byte(err.Error())
		}
		if !strings.Contains(string(got), want) {
			t.Errorf("%s: got %s, want %s", address, got, want)
		}
	}
}
