package cli

import (
	"encoding/json"
	"errors"
	"fmt"
	"net"
	"os"
	"path/filepath"
	"slices"
	"strings"

	"github.com/oncelog/oncelog/cmd/oncelog/internal/tempdir"
	"github.com/oncelog/oncelog/internal/pagelookup"
)

const (
	// pagePrefix is the prefix of the temporary directories in which commands find the tokens of pages. Only the system
	// user that serves the page can read them.
	pagePrefix = "oncelog-page-"
	pageFile   = "page.json"
)

// A PageRecord is the content of pageFile: the token of a page, or the schema registry or the pages of brokers.
type PageRecord struct {
	Addresses []string          `json:"addresses"` // of the page or of the brokers, host:port
	Token     string            `json:"token,omitempty"`
	Registry  string            `json:"registry,omitempty"` // URL
	Pages     []pagelookup.Page `json:"pages,omitempty"`
}

// RecordPage writes the addresses and token of a running server, such as the console page, to a new temporary
// directory, where other commands of the same system user find them until remove is called. It holds a lock there to
// show that the server still runs, because another program may get its port later.
func RecordPage(page PageRecord) (remove func() error, err error) {
	dir, removeDir, err := tempdir.Create(pagePrefix)
	if err != nil {
		return nil, fmt.Errorf("keep the token of the console for other commands: %w", err)
	}
	held, err := tempdir.Lock(dir)
	if err != nil {
		return nil, errors.Join(err, removeDir())
	}
	remove = func() error { return errors.Join(held.Close(), removeDir()) }
	text, err := json.Marshal(page)
	if err == nil {
		err = os.WriteFile(filepath.Join(dir, pageFile), text, 0o600)
	}
	if err != nil {
		return nil, errors.Join(err, remove())
	}
	return remove, nil
}

// ServerNames returns the addresses at which this machine reaches an HTTP server and no other: the actual listen address
// at, plus its loopback names if the configured host was empty, localhost or ::.
func ServerNames(configured, at string) []string {
	names := []string{at}
	host, _, _ := net.SplitHostPort(configured) // valid, because listening succeeded
	if _, port, err := net.SplitHostPort(at); err == nil && (host == "" || host == "localhost" || host == "::") {
		for _, name := range []string{"localhost", "127.0.0.1", "::1"} {
			names = append(names, net.JoinHostPort(name, port))
		}
	}
	return names
}

// TokenAt returns the access token that an HTTP server of this system user at address has recorded in the temporary
// directory, or "" if there is none. The server may need no token.
func TokenAt(address string) string {
	return recordedAt(address, func(p PageRecord) bool { return p.Token != "" }).Token
}

// recordedServer returns the address to connect to for a request to address, and the token that a local server has
// recorded for it. Without a token, it returns address and "". A server that listens on one loopback address is also
// found as localhost. Its token must be sent only to that address, because another program can listen on the other.
func recordedServer(address string) (at, token string) {
	candidates := []string{address}
	if port, ok := strings.CutPrefix(address, "localhost:"); ok {
		candidates = append(candidates, "127.0.0.1:"+port, "[::1]:"+port)
	}
	for _, at := range candidates {
		if token := TokenAt(at); token != "" {
			return at, token
		}
	}
	return address, ""
}

// registryOf returns the recorded schema registry URL of a broker that this system user runs on this machine, or "" if
// there is none.
func registryOf(broker string) string {
	return recordedAt(broker, func(p PageRecord) bool { return p.Registry != "" }).Registry
}

// pagesRecordedFor returns the console pages that are recorded in the temporary directory for the broker at the given
// address, which this system user runs on this machine.
func pagesRecordedFor(broker string) []pagelookup.Page {
	return recordedAt(broker, func(p PageRecord) bool { return len(p.Pages) > 0 }).Pages
}

// BrokerNames returns the addresses by which this machine reaches a broker that listens at the given one, and no other broker.
func BrokerNames(address string) []string {
	host, port, _ := net.SplitHostPort(address) // valid, because listening succeeded
	if host == "127.0.0.1" || host == "localhost" || net.ParseIP(host).IsUnspecified() {
		return []string{address, "localhost:" + port, "127.0.0.1:" + port}
	}
	return []string{address}
}

// recordedAt returns the first record that lists address and satisfies wanted, among those that this system user's
// running servers keep in the temporary directory, or the zero record. It removes stale records on the way.
func recordedAt(address string, wanted func(PageRecord) bool) PageRecord {
	dirs, err := tempdir.Glob(pagePrefix + "*")
	if err != nil {
		panic(err) // the pattern is valid
	}
	for _, dir := range dirs {
		if !tempdir.IsPrivateDir(dir) || tempdir.RemoveIfStale(dir) != nil {
			continue
		}
		content, err := os.ReadFile(filepath.Join(dir, pageFile))
		var page PageRecord
		if err == nil && json.Unmarshal(content, &page) == nil && slices.Contains(page.Addresses, address) && wanted(page) {
			return page
		}
	}
	return PageRecord{}
}
