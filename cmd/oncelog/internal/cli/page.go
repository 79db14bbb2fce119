package cli

import (
	"bytes"
	"cmp"
	"context"
	"encoding/json"
	"fmt"
	"io"
	"net/http"
	"net/url"
	"strings"
	"time"
)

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

// ServesPage reports whether a console page with the demos API responds at address.
func ServesPage(ctx context.Context, address string) bool {
	ctx, cancel := context.WithTimeout(ctx, time.Second)
	defer cancel()
	response, err := SendTo(ctx, address, "", http.MethodGet, "/api/demos", nil)
	if err != nil {
		return false
	}
	_ = response.Body.Close() // the body is not read
	return response.StatusCode == http.StatusOK
}

// ConsoleTime is the timeout for a console's response. It is short because most brokers have no console.
const ConsoleTime = 2 * time.Second

// maxConsoleResponse is the maximum number of bytes read from one console response.
const maxConsoleResponse = 64 << 20

// QueryConsole sends a GET request for path to one console, with a short timeout, and decodes the JSON response into
// the value that into points to.
func QueryConsole(ctx context.Context, address, token, path string, into any) error {
	ctx, cancel := context.WithTimeout(ctx, ConsoleTime)
	defer cancel()
	response, err := SendTo(ctx, address, token, http.MethodGet, path, nil)
	if err != nil {
		return err
	}
	defer response.Body.Close()
	if err := responseError(response); err != nil {
		return fmt.Errorf("the console at %s answers %s: %w", address, response.Status, err)
	}
	if err := json.NewDecoder(io.LimitReader(response.Body, maxConsoleResponse)).Decode(into); err != nil {
		return fmt.Errorf("the answer of %s: %w", address, err)
	}
	return nil
}

// SendTo sends one HTTP request to a console page, whose address may have any form that locatePage accepts. If token is
// empty, it uses the token in the address, or the one that this system user's server recorded.
func SendTo(ctx context.Context, address, token, method, path string, body []byte) (*http.Response, error) {
	page, printed, err := locatePage(address)
	if err != nil {
		return nil, err
	}
	request, err := http.NewRequestWithContext(ctx, method, page.String()+path, bytes.NewReader(body))
	if err != nil {
		return nil, Usage("%q is not an address, host:port: %w", address, err)
	}
	if token = cmp.Or(token, printed); token == "" {
		request.URL.Host, token = recordedServer(request.URL.Host)
	}
	if token != "" {
		request.Header.Set("Authorization", "Bearer "+token)
	}
	return http.DefaultClient.Do(request)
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
