package main

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"net"
	"net/http"
	"slices"
	"strconv"
	"strings"
	"sync"
	"time"

	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/oncelog/oncelog/broker/console"
	"github.com/oncelog/oncelog/protocol/pages"
)

// This file finds the page of a broker. An address that the user has not named gets a token or a change only after
// brokerPages.confirm has accepted it.

// consoleAbove is how far the port of the page is above the broker's by default.
const consoleAbove = 1000

// findTime bounds each step of the search for a page that a command cannot do without.
const findTime = 10 * time.Second

// brokerPages is what a broker has said about its pages.
type brokerPages struct {
	address string       // at which the command has reached the broker
	pages   []pages.Page // a page for the whole cluster comes first
	control []pages.Page // of a proxy in front of the broker

	// metadata is set only for a broker that cannot list its pages: an earlier release, or another product.
	metadata *kmsg.MetadataResponse
}

// askPages asks a broker for its pages.
func askPages(ctx context.Context, address string, broker kmsg.Requestor) (*brokerPages, error) {
	response, err := pages.Request().RequestWith(ctx, broker)
	if err != nil {
		return nil, err
	}
	b := &brokerPages{address: address}
	if b.control, _, err = pages.OfProxy.Read(response); err != nil {
		return nil, err
	}
	var listed bool
	if b.pages, listed, err = pages.OfBroker.Read(response); listed || err != nil {
		return b, err
	}
	request := kmsg.NewPtrMetadataRequest()
	request.Version, request.Topics = 4, []kmsg.MetadataRequestTopic{}
	if b.metadata, err = request.RequestWith(ctx, broker); err != nil && len(b.control) == 0 {
		return nil, fmt.Errorf("it does not report the address of its page, and its cluster id is unknown: %w", err)
	}
	return b, nil
}

// wanted returns the pages to look for. For a broker that cannot list them, that is one page without an id.
func (b *brokerPages) wanted() []pages.Page {
	if b.metadata != nil {
		return []pages.Page{{}}
	}
	return b.pages
}

// candidates returns the addresses at which a page may be. The last one is for a container whose ports are both mapped
// by the same distance, and for brokers that cannot list their pages.
func (b *brokerPages) candidates(page pages.Page) (all []string) {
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
	if number, err := strconv.Atoi(port); err == nil && number+consoleAbove != page.Port && consolePort(number) != 0 {
		all = append(all, net.JoinHostPort(host, strconv.Itoa(number+consoleAbove)))
	}
	return all
}

// locate returns the first address at which a page is confirmed. Each address has the given time to respond.
func (b *brokerPages) locate(ctx context.Context, page pages.Page, patience time.Duration) (string, error) {
	var failures []string
	for _, address := range b.candidates(page) {
		err := b.confirm(ctx, page, address, patience)
		if err == nil {
			return address, nil
		}
		failures = append(failures, err.Error())
	}
	if page.ID == "" {
		failures = slices.Insert(failures, 0, "the broker does not report the address of its page")
	}
	return "", errors.New(strings.Join(failures, "; "))
}

// confirm returns nil if the server at an address is the given page of the broker. It sends no token.
func (b *brokerPages) confirm(ctx context.Context, page pages.Page, address string, patience time.Duration) error {
	ctx, cancel := context.WithTimeout(ctx, patience)
	defer cancel()
	if b.metadata == nil || page.ID != "" {
		return confirmID(ctx, address, page.ID)
	}
	var state console.State
	if err := getWithoutToken(ctx, address, "/api/state", &state); err != nil {
		return err
	}
	if !showsCluster(&state, b.metadata) {
		return fmt.Errorf("the page at %s shows another cluster", address)
	}
	return nil
}

// confirmID returns nil if the server at an address has the given id.
func confirmID(ctx context.Context, address, id string) error {
	var found pages.Identity
	if err := getWithoutToken(ctx, address, pages.Path, &found); err != nil {
		return err
	}
	if found.ID == "" || found.ID != id {
		return fmt.Errorf("the page at %s belongs to another broker", address)
	}
	return nil
}

// showsCluster reports whether a page shows the cluster of a Metadata response. Cluster ids can be equal by configuration,
// so the ports of the brokers must match too. Their hosts depend on the client's address.
func showsCluster(state *console.State, metadata *kmsg.MetadataResponse) bool {
	if metadata.ClusterID == nil || *metadata.ClusterID != state.ClusterID || len(metadata.Brokers) == 0 {
		return false
	}
	for _, b := range metadata.Brokers {
		same := func(n console.Node) bool {
			return n.ID == b.NodeID && strings.HasSuffix(n.Address, fmt.Sprint(":", b.Port))
		}
		if !slices.ContainsFunc(state.Nodes, same) {
			return false
		}
	}
	return true
}

// errNoPage reports that no HTTP server has responded.
var errNoPage = errors.New("no page")

// probes follows no redirect, because the target's identity says nothing about the server that redirects.
var probes = &http.Client{CheckRedirect: func(*http.Request, []*http.Request) error { return http.ErrUseLastResponse }}

// getWithoutToken decodes the response of a server that is not yet confirmed.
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
		return fmt.Errorf("the page at %s does not say without a token to which broker it belongs", address)
	case response.StatusCode != http.StatusOK:
		return fmt.Errorf("the server at %s is not the broker's page: it answers %s", address, response.Status)
	}
	if err := json.NewDecoder(io.LimitReader(response.Body, maxConsoleAnswer)).Decode(into); err != nil {
		return fmt.Errorf("the server at %s is not the broker's page: %w", address, err)
	}
	return nil
}

// pageOfBroker returns the confirmed address of the page of one broker, for commands that have no Kafka client.
// With control, a proxy's control port is preferred.
func pageOfBroker(ctx context.Context, address string, control bool) (string, error) {
	named, _, err := locatePage(address)
	if err != nil {
		return "", err
	}
	recorded := pagesRecordedFor(named.Host) // for a broker that is down or paused, or needs a client certificate
	patience := findTime
	if len(recorded) > 0 {
		patience = consoleTime
	}
	asking, cancel := context.WithTimeout(ctx, patience)
	defer cancel()
	b, err := askPages(asking, named.Host, anonymousClient(named.Host))
	switch {
	case err != nil && len(recorded) == 0:
		return "", fmt.Errorf("ask the broker at %s for its page: %w", named.Host, err)
	case err != nil:
		b = &brokerPages{address: named.Host, pages: recorded}
	}
	wanted := b.wanted()
	if control && len(b.control) > 0 {
		wanted = b.control
	}
	if len(wanted) == 0 {
		return "", fmt.Errorf("the broker at %s serves no page", named.Host)
	}
	return b.locate(ctx, wanted[0], findTime)
}

// pagesOfCluster returns the confirmed addresses of the pages of all brokers, and why some are missing. A broker that
// cannot list its pages may have one at the addresses in also.
func pagesOfCluster(ctx context.Context, client *kgo.Client, also ...string) (found, missing []string, err error) {
	request := kmsg.NewPtrMetadataRequest()
	request.Topics = []kmsg.MetadataRequestTopic{}
	cluster, err := request.RequestWith(ctx, client)
	if err != nil {
		return nil, nil, err
	}
	slices.SortFunc(cluster.Brokers, func(a, b kmsg.MetadataResponseBroker) int { return int(a.NodeID - b.NodeID) })
	each, failures := make([][]string, len(cluster.Brokers)), make([][]string, len(cluster.Brokers))
	var asking sync.WaitGroup // concurrently: behind a firewall, each takes consoleTime
	for i, b := range cluster.Brokers {
		address := net.JoinHostPort(b.Host, strconv.Itoa(int(b.Port)))
		asking.Go(func() { each[i], failures[i] = pagesOfMember(ctx, address, client.Broker(int(b.NodeID)), also) })
	}
	asking.Wait()
	return distinct(slices.Concat(each...)), distinct(slices.Concat(failures...)), nil
}

// pagesOfMember does the work of pagesOfCluster for one broker.
func pagesOfMember(ctx context.Context, address string, broker kmsg.Requestor, also []string) (found, missing []string) {
	asking, cancel := context.WithTimeout(ctx, consoleTime)
	defer cancel()
	b, err := askPages(asking, address, broker)
	if err != nil {
		return nil, []string{fmt.Sprintf("ask the broker at %s for its page: %v", address, err)}
	}
	if len(b.wanted()) == 0 {
		return nil, []string{fmt.Sprintf("the broker at %s serves no page", address)}
	}
	for _, page := range b.wanted() {
		if at, err := b.locate(ctx, page, consoleTime); err != nil {
			missing = append(missing, err.Error())
		} else {
			found = append(found, at)
		}
	}
	for _, at := range also {
		if b.metadata != nil && b.confirm(ctx, pages.Page{}, at, consoleTime) == nil {
			found = append(found, at)
		}
	}
	return found, missing
}

// distinct returns the texts in their order, each once.
func distinct(texts []string) (once []string) {
	for _, text := range texts {
		if !slices.Contains(once, text) {
			once = append(once, text)
		}
	}
	return once
}
