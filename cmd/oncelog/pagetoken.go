package main

import (
	"encoding/json"
	"errors"
	"fmt"
	"net"
	"os"
	"path/filepath"
	"slices"
	"strings"

	"github.com/oncelog/oncelog/log/vfs"
	"github.com/oncelog/oncelog/protocol/pages"
)

const (
	// pagePrefix begins the names of the temporary folders where commands find the tokens of pages.
	// Only the system user that serves the page can read them.
	pagePrefix = "oncelog-page-"
	pageFile   = "page.json"
)

// A pageRecord is what pageFile says: the token of a page, or the schema registry or the pages of brokers.
type pageRecord struct {
	Addresses []string     `json:"addresses"` // of the page or of the brokers, host:port
	Token     string       `json:"token,omitempty"`
	Registry  string       `json:"registry,omitempty"` // URL
	Pages     []pages.Page `json:"pages,omitempty"`
}

// recordPage lets commands of the same system user find the token of a page, until remove is
// called. A lock says that the page is still served: another program may get its port later.
func recordPage(page pageRecord) (remove func() error, err error) {
	dir, err := os.MkdirTemp("", pagePrefix+"*")
	if err != nil {
		return nil, fmt.Errorf("keep the token of the page for other commands: %w", err)
	}
	held, err := vfs.OS.Lock(filepath.Join(dir, ".lock"))
	if err != nil {
		return nil, errors.Join(err, os.RemoveAll(dir))
	}
	remove = func() error { return errors.Join(held.Close(), os.RemoveAll(dir)) }
	text, err := json.Marshal(page)
	if err == nil {
		err = os.WriteFile(filepath.Join(dir, pageFile), text, 0o600)
	}
	if err != nil {
		return nil, errors.Join(err, remove())
	}
	return remove, nil
}

// namesOf are the addresses by which this machine reaches a page, and nothing but that page.
func namesOf(asked, at string) []string {
	names := []string{at}
	host, _, _ := net.SplitHostPort(asked) // it was listened on
	if _, port, err := net.SplitHostPort(at); err == nil && (host == "" || host == "localhost" || host == "::") {
		for _, name := range []string{"localhost", "127.0.0.1", "::1"} {
			names = append(names, net.JoinHostPort(name, port))
		}
	}
	return names
}

// tokenAt finds the token of a page that this system user serves on this machine, "" if there is
// none: the page may need no token.
func tokenAt(address string) string {
	return recordedAt(address, func(p pageRecord) bool { return p.Token != "" }).Token
}

// recordedServer is tokenAt for the address of a request, and also returns the address to connect to. A server that listens on one
// loopback address is found as localhost too. Its token must go to that address alone, because another program can have the other.
func recordedServer(address string) (at, token string) {
	candidates := []string{address}
	if port, ok := strings.CutPrefix(address, "localhost:"); ok {
		candidates = append(candidates, "127.0.0.1:"+port, "[::1]:"+port)
	}
	for _, at := range candidates {
		if token := tokenAt(at); token != "" {
			return at, token
		}
	}
	return address, ""
}

// registryOf finds the schema registry of a broker that this system user runs on this machine, "" if there is none.
func registryOf(broker string) string {
	return recordedAt(broker, func(p pageRecord) bool { return p.Registry != "" }).Registry
}

// pagesRecordedFor returns the pages of a broker that this system user runs on this machine.
func pagesRecordedFor(broker string) []pages.Page {
	return recordedAt(broker, func(p pageRecord) bool { return len(p.Pages) > 0 }).Pages
}

// brokerNames returns the addresses by which this machine reaches a broker that listens at the given one, and no other broker.
func brokerNames(address string) []string {
	host, port, _ := net.SplitHostPort(address) // it was listened on
	if host == "127.0.0.1" || host == "localhost" || net.ParseIP(host).IsUnspecified() {
		return []string{address, "localhost:" + port, "127.0.0.1:" + port}
	}
	return []string{address}
}

// recordedAt returns the first wanted record about an address, or an empty one.
func recordedAt(address string, wanted func(pageRecord) bool) pageRecord {
	folders, err := filepath.Glob(filepath.Join(os.TempDir(), pagePrefix+"*"))
	if err != nil {
		return pageRecord{} // the name of the temporary folder is no pattern
	}
	for _, dir := range folders {
		if !isPrivateFolder(dir) || removeIfLeft(dir) != nil {
			continue
		}
		content, err := os.ReadFile(filepath.Join(dir, pageFile))
		var page pageRecord
		if err == nil && json.Unmarshal(content, &page) == nil && slices.Contains(page.Addresses, address) && wanted(page) {
			return page
		}
	}
	return pageRecord{}
}
