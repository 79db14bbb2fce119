package serve

import (
	"crypto/tls"
	"log/slog"
	"net"
	"net/http"
	"net/http/httptest"
	"strings"
	"testing"
)

func TestRegistryThatOtherMachinesReach(t *testing.T) {
	everywhere, loopback := &net.TCPAddr{IP: net.IPv6unspecified}, &net.TCPAddr{IP: net.IPv6loopback}
	guard := func(at net.Addr, secure *tls.Config, login, warns bool) http.Handler {
		var log strings.Builder
		s := &localBrokers{logger: slog.New(slog.NewTextHandler(&log, nil))}
		guarded := s.guardRegistry(http.HandlerFunc(func(http.ResponseWriter, *http.Request) {}), at, secure, login)
		if strings.Contains(log.String(), "open to the network") != warns {
			t.Errorf("at %v, TLS %t, login %t, the log has %q", at, secure != nil, login, &log)
		}
		return guarded
	}
	guard(loopback, nil, false, false)
	guard(everywhere, nil, true, false)
	guard(everywhere, &tls.Config{ClientAuth: tls.RequireAndVerifyClientCert}, false, false)
	guard(everywhere, &tls.Config{ClientAuth: tls.VerifyClientCertIfGiven}, false, true)
	registry := guard(everywhere, nil, false, true)
	for _, test := range []struct {
		who, host string
		header    http.Header
		want      int
	}{
		{"a program", "schema-registry:8081", http.Header{}, 200},
		{"fetch of Node.js", "schema-registry:8081", http.Header{"Sec-Fetch-Mode": {"cors"}}, 200},
		{"a page behind a proxy with TLS", "ui.test", http.Header{"Origin": {"https://ui.test"}, "Sec-Fetch-Site": {"same-origin"}}, 200},
		{"a rebound page", "evil.test:8081", http.Header{"Origin": {"http://evil.test:8081"}}, 421},
		{"one that hides its origin", "evil.test:8081", http.Header{"Origin": {"null"}}, 421},
		{"one that sends only its address", "evil.test:8081", http.Header{"Referer": {"http://evil.test:8081/a"}}, 421},
	} {
		request, response := httptest.NewRequest(http.MethodPut, "/config", nil), httptest.NewRecorder()
		request.Host, request.Header = test.host, test.header
		if registry.ServeHTTP(response, request); response.Code != test.want {
			t.Errorf("%s: status %d, want %d", test.who, response.Code, test.want)
		}
	}
}
