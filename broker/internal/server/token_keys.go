package server

import (
	"context"
	"crypto/tls"
	"errors"
	"fmt"
	"io"
	"net/http"
	"net/url"

	"github.com/oncelog/oncelog/broker/internal/settings"
)

// fetchKeys returns the key set (JWKS) for verifying OAuth tokens from a file, http or https URL. secure is the TLS
// configuration for https.
func (es *Endpoints) fetchKeys(ctx context.Context, from *url.URL, secure *tls.Config) (_ []byte, err error) {
	if from.Scheme == "file" {
		return es.readFile(from.Path)
	}
	request, err := http.NewRequestWithContext(ctx, http.MethodGet, from.String(), nil)
	if err != nil {
		return nil, err
	}
	transport := &http.Transport{DialContext: es.Dial, TLSClientConfig: secure, DisableKeepAlives: true}
	response, err := (&http.Client{Transport: transport, CheckRedirect: checkKeyRedirect}).Do(request)
	if err != nil {
		return nil, err
	}
	defer func() { err = errors.Join(err, response.Body.Close()) }()
	if response.StatusCode != http.StatusOK {
		return nil, fmt.Errorf("the server responded with %s", response.Status)
	}
	return io.ReadAll(io.LimitReader(response.Body, settings.MaxFile))
}

// checkKeyRedirect is the redirect policy of fetchKeys. It allows up to ten redirects, but none from https to http,
// where an attacker on the path could replace the keys.
func checkKeyRedirect(next *http.Request, earlier []*http.Request) error {
	const maxRedirects = 10
	if len(earlier) > maxRedirects {
		return fmt.Errorf("the server redirects more than %d times", maxRedirects)
	}
	if earlier[len(earlier)-1].URL.Scheme == "https" && next.URL.Scheme != "https" {
		return errors.New("the server redirects from https to an address without TLS")
	}
	return nil
}
