package cli

import (
	"bytes"
	"cmp"
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"net/http"
	"net/url"
	"strings"
	"time"
)

// maxConsoleResponse is the maximum number of bytes read from one console response.
const maxConsoleResponse = 64 << 20

// A Page is the client for the HTTP API of a console page, or of a proxy's control port. Every request that carries a
// token goes through it. Its address comes from the user, or from FindPage or PagesOfCluster, which confirm it.
type Page struct {
	Address string // host:port, or a URL that a broker printed or a browser shows
	Token   string // if empty, the token in Address, or else the one that this system user's server recorded
}

// Do sends one request, and returns the response whatever its status is. The caller must close its body.
func (p Page) Do(ctx context.Context, method, path string, body []byte) (*http.Response, error) {
	page, printed, err := locatePage(p.Address)
	if err != nil {
		return nil, err
	}
	request, err := http.NewRequestWithContext(ctx, method, page.String()+path, bytes.NewReader(body))
	if err != nil {
		return nil, Usage("%q is not an address, host:port: %w", p.Address, err)
	}
	token := cmp.Or(p.Token, printed)
	if token == "" {
		request.URL.Host, token = recordedServer(request.URL.Host)
	}
	if token != "" {
		request.Header.Set("Authorization", "Bearer "+token)
	}
	return http.DefaultClient.Do(request)
}

// Get requests path, and decodes the JSON response into the value that into points to. Only ctx limits its time.
func (p Page) Get(ctx context.Context, path string, into any) error {
	response, err := p.Do(ctx, http.MethodGet, path, nil)
	if err != nil {
		return err
	}
	if err := responseError(response); err != nil {
		return fmt.Errorf("the console at %s returned %s: %w", p.Address, response.Status, err)
	}
	if err := DecodeResponse(response, into); err != nil {
		return fmt.Errorf("the response from %s: %w", p.Address, err)
	}
	return nil
}

// Call sends a request whose response must have the status 204, and returns the header of any response.
func (p Page) Call(ctx context.Context, method, path string) (http.Header, error) {
	response, err := p.Do(ctx, method, path, nil)
	if unreached := new(url.Error); errors.As(err, &unreached) && !errors.Is(err, context.Canceled) {
		return nil, Failed(ExitUnreachable, "the console at %s did not respond: %w", p.Address, withoutAddress(err))
	} else if err != nil {
		return nil, err
	}
	if err := responseError(response); err != nil {
		return response.Header, err
	}
	if response.StatusCode != http.StatusNoContent {
		err = Failed(ExitFailed, "the program at %s is not a broker's console; it returned %s", p.Address, response.Status)
	}
	return response.Header, errors.Join(err, response.Body.Close())
}

// HasDemos reports whether a console page with the demos API responds at the address.
func (p Page) HasDemos(ctx context.Context) bool {
	ctx, cancel := context.WithTimeout(ctx, time.Second)
	defer cancel()
	response, err := p.Do(ctx, http.MethodGet, "/api/demos", nil)
	if err != nil {
		return false
	}
	_ = response.Body.Close() // the body is not read
	return response.StatusCode == http.StatusOK
}

// DecodeResponse decodes at most 64 MiB of JSON from a response into the value that into points to, and closes the body.
func DecodeResponse(response *http.Response, into any) error {
	defer response.Body.Close()
	return json.NewDecoder(io.LimitReader(response.Body, maxConsoleResponse)).Decode(into)
}

// responseError returns nil if the HTTP status is below 300. Otherwise it closes the body and returns the server's
// message as an error with an exit code.
func responseError(response *http.Response) error {
	if response.StatusCode < 300 {
		return nil
	}
	defer response.Body.Close()
	if response.StatusCode == http.StatusUnauthorized && response.Header.Get("WWW-Authenticate") == "Bearer" {
		return Failed(ExitFailed, "the server at %s needs the token that it printed when it started: write it to a file, "+
			"and pass --token-file FILE", response.Request.URL.Host)
	}
	why, err := io.ReadAll(io.LimitReader(response.Body, 64<<10))
	if err != nil {
		return err
	}
	code := ExitFailed
	if response.StatusCode == http.StatusBadRequest {
		code = ExitUsage
	}
	var body struct{ Error string } // the console's error format
	if json.Unmarshal(why, &body) != nil {
		body.Error = strings.TrimSpace(string(why))
	}
	return Failed(code, "%s", body.Error)
}

// PageAt returns the URL of a console page with the token as a query parameter, or url unchanged if the token is empty.
func PageAt(url, token string) string {
	if token == "" {
		return url
	}
	return url + "/?token=" + token
}

// locatePage parses the address of a console page and returns its base URL and the token in its query, if any. It
// accepts host:port, a URL that a broker printed, or a URL from a browser, such as http://localhost:10092/#topics. Of
// several comma-separated addresses, it uses the first.
func locatePage(address string) (page *url.URL, token string, err error) {
	first, _, _ := strings.Cut(strings.TrimSpace(address), ",")
	if !strings.Contains(first, "://") {
		first = "http://" + first
	}
	page, err = url.Parse(first)
	if err != nil {
		return nil, "", Usage("%q is not an address, host:port: %w", address, err)
	}
	if page.Host == "" || page.Scheme != "http" && page.Scheme != "https" {
		return nil, "", Usage("%q is not an address, host:port", address)
	}
	return &url.URL{Scheme: page.Scheme, Host: page.Host, Path: strings.TrimSuffix(page.Path, "/")}, page.Query().Get("token"), nil
}
