// Package pagelookup lets oncelog's commands find the page of a broker, and check that they have reached it.
//
// A command adds a tagged field to an ApiVersions request, which needs no login. An oncelog broker then adds the address and
// the id of its pages to the response. Other brokers ignore the field, and other clients never see the response's.
// Each page returns its id at Path, without a token.
//
// The id is random and new at each start, so it also distinguishes two clusters that have the same cluster id. It is not a secret.
package pagelookup

import (
	"crypto/rand"
	"encoding/json"
	"fmt"
	"net"
	"net/http"
	"strconv"
	"sync/atomic"

	"github.com/twmb/franz-go/pkg/kmsg"
)

const (
	// Path is where a page returns its Identity.
	Path = "/identity"
	// ClientID is the client id of commands that connect only to find a page. Fault rules do not apply to them.
	ClientID = "oncelog-find-page"
)

// A Field is a tagged field of ApiVersions that lists pages. Kafka numbers its own fields from 0.
type Field uint32

const (
	// OfBroker lists the pages of a broker. A page for the whole cluster comes first.
	OfBroker Field = 10092
	// OfProxy lists the control port of a proxy that the response has passed.
	OfProxy Field = 19091
)

// A Page is an HTTP server of oncelog.
type Page struct {
	ID   string `json:"id"`
	Host string `json:"host,omitempty"` // empty if it listens on every interface
	Port int    `json:"port"`
}

// An Identity is the response at Path.
type Identity struct {
	ID string `json:"page_id"`
}

// NewID returns a new random id for a page (an HTTP server of oncelog).
func NewID() string { return rand.Text() }

// At returns the Page (the description of an HTTP server of oncelog) with the given id that listens at address. Its
// Host is empty if the server listens on every interface.
func At(id string, address net.Addr) Page {
	page := Page{ID: id}
	if tcp, ok := address.(*net.TCPAddr); ok {
		page.Port = tcp.Port
		if !tcp.IP.IsUnspecified() {
			page.Host = tcp.IP.String()
		}
	}
	return page
}

// On returns "host:port" for the given host and the port of the HTTP server p.
func (p Page) On(host string) string { return net.JoinHostPort(host, strconv.Itoa(p.Port)) }

// Identify returns a handler that responds to GET requests for Path with the server's id as JSON, and passes all other
// requests to next.
func Identify(id string, next http.Handler) http.Handler {
	return http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		if r.URL.Path != Path || r.Method != http.MethodGet {
			next.ServeHTTP(w, r)
			return
		}
		w.Header().Set("Content-Type", "application/json")
		w.Header().Set("Cache-Control", "no-store")
		_ = json.NewEncoder(w).Encode(Identity{id}) // the client has gone if this fails
	})
}

// A List holds the pages of a broker, which are known only after the broker has started. The zero value is empty.
// It is safe for concurrent use.
type List struct{ pages atomic.Pointer[[]Page] }

// Set replaces the list of a broker's pages (its HTTP servers).
func (l *List) Set(pages ...Page) { l.pages.Store(&pages) }

// Get returns a broker's pages (its HTTP servers), or nil before Set. The caller must not change them.
func (l *List) Get() []Page {
	if pages := l.pages.Load(); pages != nil {
		return *pages
	}
	return nil
}

// Request returns an ApiVersions request with the tagged field that asks an oncelog broker for its pages (the addresses
// and ids of its HTTP servers).
func Request() *kmsg.ApiVersionsRequest {
	request := kmsg.NewPtrApiVersionsRequest()
	request.Version = 3
	request.ClientSoftwareName, request.ClientSoftwareVersion = "oncelog", "1"
	request.UnknownTags.Set(uint32(OfBroker), []byte{})
	return request
}

// Requested reports whether an ApiVersions request has the tagged field that asks for the broker's pages (the addresses
// and ids of its HTTP servers).
func Requested(request *kmsg.ApiVersionsRequest) bool {
	_, found := OfBroker.in(&request.UnknownTags)
	return found
}

// Write encodes pages (the addresses and ids of HTTP servers) as JSON into the tagged field f of the response.
func (f Field) Write(response *kmsg.ApiVersionsResponse, pages []Page) error {
	text, err := json.Marshal(pages)
	if err == nil {
		response.UnknownTags.Set(uint32(f), text)
	}
	return err
}

// maxPages bounds the addresses that one response can make a command try.
const maxPages = 8

// Read decodes at most maxPages pages (the addresses and ids of HTTP servers) from the tagged field f of the response.
// found is false if the response does not contain the field.
func (f Field) Read(response *kmsg.ApiVersionsResponse) (pages []Page, found bool, err error) {
	text, found := f.in(&response.UnknownTags)
	if !found {
		return nil, false, nil
	}
	if err := json.Unmarshal(text, &pages); err != nil {
		return nil, true, fmt.Errorf("the list of pages in the ApiVersions response: %w", err)
	}
	return pages[:min(len(pages), maxPages)], true, nil
}

func (f Field) in(tags *kmsg.Tags) (value []byte, found bool) {
	tags.Each(func(key uint32, v []byte) {
		if key == uint32(f) {
			value, found = v, true
		}
	})
	return value, found
}
