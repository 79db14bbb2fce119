package cli

import (
	"context"
	"errors"
	"fmt"
	"math"
	"net"
	"net/http"
	"slices"
	"strconv"
	"strings"
	"sync"
	"time"

	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/oncelog/oncelog/internal/pagelookup"
)

// This file finds the console page of a broker. An address that the user has not named is sent a token or a modifying
// request only after confirmID has accepted it.

// consoleAbove is the default distance of the page's port above the broker's port.
const consoleAbove = 1000

// FindTime is the shortest timeout for each step of the search for a page that a command requires.
const FindTime = 10 * time.Second

// brokerPages holds the console pages that a broker has reported.
type brokerPages struct {
	address string            // where the command reached the broker
	pages   []pagelookup.Page // a page for the whole cluster comes first
	control []pagelookup.Page // control ports of a proxy in front of the broker
}

// requestPages asks the broker at address for its console pages and proxy control ports.
// A broker of another product reports none.
func requestPages(ctx context.Context, address string, broker kmsg.Requestor) (*brokerPages, error) {
	response, err := pagelookup.Request().RequestWith(ctx, broker)
	if err != nil {
		return nil, err
	}
	b := &brokerPages{address: address}
	if b.control, _, err = pagelookup.OfProxy.Read(response); err != nil {
		return nil, err
	}
	b.pages, _, err = pagelookup.OfBroker.Read(response)
	return b, err
}

// candidates returns the addresses at which a console page may be reachable. The last is the default distance above the
// broker's port: it serves containers whose ports are mapped with the same shift.
func (b *brokerPages) candidates(page pagelookup.Page) (all []string) {
	host, port, err := net.SplitHostPort(b.address)
	if err != nil {
		return nil
	}
	if page.Host != "" {
		all = append(all, page.On(page.Host))
	}
	if page.Port != 0 && host != page.Host {
		all = append(all, page.On(host))
	}
	if number, err := strconv.Atoi(port); err == nil && number+consoleAbove != page.Port && ConsolePort(number) != 0 {
		all = append(all, net.JoinHostPort(host, strconv.Itoa(number+consoleAbove)))
	}
	return all
}

// locate returns the first of the console page's possible addresses at which the server proves to be that page, or an
// error that lists all failures. A guessed address gets the timeout guess, and a reported one at least as much.
func (b *brokerPages) locate(ctx context.Context, page pagelookup.Page, guess time.Duration) (string, error) {
	var failures []string
	for _, address := range b.candidates(page) {
		timeout := guess
		if reported := strings.HasSuffix(address, fmt.Sprint(":", page.Port)); reported {
			timeout = HalfTime(ctx, guess)
		}
		attempt, cancel := context.WithTimeout(ctx, timeout)
		err := confirmID(attempt, address, page.ID)
		cancel()
		if err == nil {
			return address, nil
		}
		failures = append(failures, err.Error())
	}
	return "", errors.New(strings.Join(failures, "; "))
}

// confirmID returns nil if the HTTP server at address reports id as the identity of its console page. It sends no token.
func confirmID(ctx context.Context, address, id string) error {
	var found pagelookup.Identity
	if err := getWithoutToken(ctx, address, pagelookup.Path, &found); err != nil {
		return err
	}
	if found.ID == "" || found.ID != id {
		return fmt.Errorf("the console at %s belongs to another broker", address)
	}
	return nil
}

// errNoPage reports that no HTTP server has responded.
var errNoPage = errors.New("no console")

// probes is an HTTP client that follows no redirects, because the target's identity proves nothing about the redirecting server.
var probes = &http.Client{CheckRedirect: func(*http.Request, []*http.Request) error { return http.ErrUseLastResponse }}

// getWithoutToken sends a GET request for path to a server that is not yet known to be the broker's console page,
// without a token or redirects, and decodes the JSON response into the value that into points to.
func getWithoutToken(ctx context.Context, address, path string, into any) error {
	page, _, err := locatePage(address)
	if err != nil {
		return err
	}
	request, err := http.NewRequestWithContext(ctx, http.MethodGet, "http://"+page.Host+path, nil)
	if err != nil {
		return err
	}
	response, err := probes.Do(request)
	if err != nil {
		return fmt.Errorf("%w at %s: %w", errNoPage, address, withoutAddress(err))
	}
	defer response.Body.Close()
	switch {
	case response.StatusCode == http.StatusUnauthorized:
		return fmt.Errorf("the console at %s requires a token to identify its broker", address)
	case response.StatusCode != http.StatusOK:
		return fmt.Errorf("the server at %s is not the broker's console: it returned %s", address, response.Status)
	}
	if err := DecodeResponse(response, into); err != nil {
		return fmt.Errorf("the server at %s is not the broker's console: %w", address, err)
	}
	return nil
}

// FindPage returns the confirmed address of the console page of the broker at address, for commands that have no
// Kafka client. If control is set, it prefers a proxy's control port.
func FindPage(ctx context.Context, address string, control bool) (string, error) {
	named, _, err := locatePage(address)
	if err != nil {
		return "", err
	}
	recorded := pagesRecordedFor(named.Host) // for a broker that is down or paused, or needs a client certificate
	timeout := HalfTime(ctx, FindTime)
	if len(recorded) > 0 {
		timeout = GuessTime // the record leads to the same page
	}
	requestCtx, cancel := context.WithTimeout(ctx, timeout)
	defer cancel()
	b, err := requestPages(requestCtx, named.Host, anonymousClient(named.Host))
	switch {
	case err != nil && len(recorded) == 0:
		return "", fmt.Errorf("ask the broker at %s for its console: %w", named.Host, err)
	case err != nil:
		b = &brokerPages{address: named.Host, pages: recorded}
	}
	wanted := b.pages
	if control && len(b.control) > 0 {
		wanted = b.control
	}
	if len(wanted) == 0 {
		return "", fmt.Errorf("the broker at %s serves no console", named.Host)
	}
	return b.locate(ctx, wanted[0], FindTime)
}

// RecordedPage returns the confirmed address of the console page of a server on this machine that has a broker at one of the addresses.
// It does not need that broker to run. It returns "" if there is no such page.
func RecordedPage(ctx context.Context, brokers []string) string {
	for _, address := range brokers {
		if b := (&brokerPages{address: address, pages: pagesRecordedFor(address)}); len(b.pages) > 0 {
			if found, err := b.locate(ctx, b.pages[0], GuessTime); err == nil {
				return found
			}
		}
	}
	return ""
}

// PagesOfCluster returns the confirmed addresses of the console pages of all brokers, and the reasons why some are
// missing.
func PagesOfCluster(ctx context.Context, client *kgo.Client) (found, missing []string, err error) {
	request := kmsg.NewPtrMetadataRequest()
	request.Topics = []kmsg.MetadataRequestTopic{}
	cluster, err := request.RequestWith(ctx, client)
	if err != nil {
		return nil, nil, err
	}
	slices.SortFunc(cluster.Brokers, func(a, b kmsg.MetadataResponseBroker) int { return int(a.NodeID - b.NodeID) })
	each, failures := make([][]string, len(cluster.Brokers)), make([][]string, len(cluster.Brokers))
	var wg sync.WaitGroup // concurrently: behind a firewall, each takes its whole timeout
	for i, b := range cluster.Brokers {
		address := net.JoinHostPort(b.Host, strconv.Itoa(int(b.Port)))
		wg.Go(func() { each[i], failures[i] = pagesOfMember(ctx, address, client.Broker(int(b.NodeID))) })
	}
	wg.Wait()
	return distinct(slices.Concat(each...)), distinct(slices.Concat(failures...)), nil
}

// pagesOfMember returns the confirmed addresses of one broker's console pages, and the reasons why some are missing.
func pagesOfMember(ctx context.Context, address string, broker kmsg.Requestor) (found, missing []string) {
	requestCtx, cancel := context.WithTimeout(ctx, HalfTime(ctx, GuessTime))
	defer cancel()
	b, err := requestPages(requestCtx, address, broker)
	if err != nil {
		return nil, []string{fmt.Sprintf("ask the broker at %s for its console: %v", address, err)}
	}
	if len(b.pages) == 0 {
		return nil, []string{fmt.Sprintf("the broker at %s serves no console", address)}
	}
	for _, page := range b.pages {
		if at, err := b.locate(ctx, page, GuessTime); err != nil {
			missing = append(missing, err.Error())
		} else {
			found = append(found, at)
		}
	}
	return found, missing
}

// distinct returns texts without duplicates, in their original order.
func distinct(texts []string) (once []string) {
	for _, text := range texts {
		if !slices.Contains(once, text) {
			once = append(once, text)
		}
	}
	return once
}

// ConsolePort returns the default port of the console page: 1000 above the client port, so that the pages of two
// brokers do not collide. It returns 0, meaning any free port, if port is 0 or too high for that.
func ConsolePort(port int) int {
	if port == 0 || port+consoleAbove > math.MaxUint16 {
		return 0
	}
	return port + consoleAbove
}
