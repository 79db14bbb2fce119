package conformance

import (
	"context"
	"errors"
	"fmt"
	"io"
	"maps"
	"net"
	"slices"
	"strconv"
	"strings"

	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/oncelog/oncelog/internal/wire"
)

// ErrRemote indicates that a target is not on this machine and remote targets were not allowed.
var ErrRemote = errors.New("target is not a loopback address")

// ErrAccess indicates that a target closes connections that lack TLS or a login.
var ErrAccess = errors.New("the broker closes the connection, as if it required TLS or a login")

// versions is the supported version range of one API key.
type versions struct{ min, max int16 }

// A cluster is an immutable snapshot of the target's API versions, features and brokers.
type cluster struct {
	apis     map[int16]versions
	features map[string]int16 // finalized levels
	brokers  map[int32]string // node id -> host:port
	racks    map[int32]string // node id -> rack, of the brokers that have one
	id       string
	guess    string
	access   offeredAccess
}

// Target describes the tested broker in a report.
type Target struct {
	Addresses []string         `json:"addresses"`
	ClusterID string           `json:"cluster_id"`
	Brokers   int              `json:"brokers"`
	Speaks    string           `json:"speaks"`   // guessed from ApiVersions, such as "v4.1"
	Features  map[string]int16 `json:"features"` // finalized features
}

// openCluster returns the API versions and brokers of the cluster, from the first configured address that responds.
// Unless AllowRemote is set, it fails if a configured or advertised address is not on this machine.
func openCluster(ctx context.Context, config Config) (*cluster, error) {
	if len(config.Brokers) == 0 {
		return nil, errors.New("no broker address given")
	}
	for _, addr := range config.Brokers {
		if err := allowed(ctx, addr, config.AllowRemote); err != nil {
			return nil, err
		}
	}
	var failures []error
	for _, addr := range config.Brokers {
		c, err := inspect(ctx, config.identity(), addr)
		if errors.Is(err, io.EOF) && config.Login == nil {
			err = ErrAccess
		}
		if err != nil {
			failures = append(failures, fmt.Errorf("%s: %w", addr, err))
			continue
		}
		for _, advertised := range c.brokers {
			if err := allowed(ctx, advertised, config.AllowRemote); err != nil {
				return nil, fmt.Errorf("advertised by %s: %w", addr, err)
			}
		}
		return c, nil
	}
	return nil, errors.Join(failures...)
}

// allowed returns an error if addr is malformed, or if it is not on this machine and remote is false.
func allowed(ctx context.Context, addr string, remote bool) error {
	if remote {
		_, _, err := net.SplitHostPort(addr)
		return err
	}
	return Local(ctx, addr)
}

// Local returns an error that wraps ErrRemote if the host of addr (host:port) resolves to any address that is not loopback.
func Local(ctx context.Context, addr string) error {
	host, _, err := net.SplitHostPort(addr)
	if err != nil {
		return err
	}
	// No machine has such a name (RFC 6761). Only a dialer in memory connects to it, as that of package brokertest does.
	if strings.HasSuffix(host, ".invalid.") {
		return nil
	}
	ips, err := net.DefaultResolver.LookupIPAddr(ctx, host)
	if err != nil {
		return err
	}
	for _, ip := range ips {
		if !ip.IP.IsLoopback() {
			return fmt.Errorf("%s is %s: %w", addr, ip.IP, ErrRemote)
		}
	}
	return nil
}

// inspect connects to the broker at addr and returns a snapshot of its cluster: API versions, features, brokers, and
// the logins and permissions on offer.
func inspect(ctx context.Context, id *identity, addr string) (*cluster, error) {
	nc, err := id.dial(ctx, nil, addr)
	if err != nil {
		return nil, err
	}
	defer nc.close()
	c := &cluster{apis: map[int16]versions{}, features: map[string]int16{}, brokers: map[int32]string{}, racks: map[int32]string{}}
	resp, err := apiVersions(nc)
	if err != nil {
		return nil, err
	}
	for _, k := range resp.ApiKeys {
		c.apis[k.ApiKey] = versions{k.MinVersion, k.MaxVersion}
	}
	for _, f := range resp.FinalizedFeatures {
		c.features[f.Name] = f.MaxVersionLevel
	}
	c.guess = wire.FirstRelease(resp)
	req := kmsg.NewPtrMetadataRequest()
	req.Version = c.newest(req, -1)
	req.Topics = []kmsg.MetadataRequestTopic{}
	meta, err := nc.metadata(req)
	if err != nil {
		return nil, err
	}
	for _, b := range meta.Brokers {
		c.brokers[b.NodeID] = net.JoinHostPort(b.Host, strconv.Itoa(int(b.Port)))
		if rack := text(b.Rack); rack != "" {
			c.racks[b.NodeID] = rack
		}
	}
	if len(c.brokers) == 0 {
		return nil, errors.New("metadata lists no broker")
	}
	c.id = text(meta.ClusterID)
	c.access, err = c.offeredTo(id, nc)
	return c, err
}

// metadata sends a Metadata request and returns the response. It tolerates trailing bytes in the response, because
// otherwise nothing else could be tested on a broker that adds some; protocol/sweep/1 reports them.
func (c *conn) metadata(req *kmsg.MetadataRequest) (*kmsg.MetadataResponse, error) {
	resp, err := c.request(req)
	if err != nil && !errors.Is(err, errLeftOver) {
		return nil, err
	}
	return resp.(*kmsg.MetadataResponse), nil
}

// apiVersions sends ApiVersions v3, or v0 if the broker rejects that version, and returns the response.
func apiVersions(nc *conn) (*kmsg.ApiVersionsResponse, error) {
	for _, version := range []int16{3, 0} {
		req := versionsRequest(version)
		correlation, err := nc.send(req)
		if err != nil {
			return nil, err
		}
		frame, err := nc.readFrame()
		if err != nil {
			return nil, err
		}
		if len(frame) >= 6 && frame[4] == 0 && frame[5] == byte(codeUnsupportedVersion) {
			continue
		}
		resp, err := decode(req, correlation, frame)
		if err != nil {
			return nil, err
		}
		return resp.(*kmsg.ApiVersionsResponse), nil
	}
	return nil, errors.New("the broker refuses ApiVersions 3 and 0")
}

// newest returns the highest version of req that both the broker and kmsg support, capped at limit unless limit is negative.
func (c *cluster) newest(req kmsg.Request, limit int16) int16 {
	v := min(c.apis[req.Key()].max, req.MaxVersion())
	if limit >= 0 {
		v = min(v, limit)
	}
	return v
}

// offers reports whether the target supports the API key at any version.
func (c *cluster) offers(key int16) bool {
	_, ok := c.apis[key]
	return ok
}

// missing describes the first of needs, a case's prerequisites, that the cluster does not meet, or returns "" if it meets all.
func (c *cluster) missing(needs []Need) string {
	for _, n := range needs {
		switch {
		case n.Access != "":
			if why := c.access.missing(n.Access); why != "" {
				return fmt.Sprintf("needs %s; %s", n.Access, why)
			}
		case n.Brokers > 0:
			if len(c.brokers) < n.Brokers {
				return fmt.Sprintf("needs %s, has %d", n, len(c.brokers))
			}
		case n.racks > 0:
			if has := len(c.oneOfEachRack()); has < n.racks {
				return fmt.Sprintf("needs %s, has %d", n, has)
			}
		case n.Feature != "":
			if c.features[n.Feature] < n.Level {
				return fmt.Sprintf("needs %s, has %d", n, c.features[n.Feature])
			}
		default:
			if !c.offers(n.Key) || c.apis[n.Key].max < n.Version {
				return fmt.Sprintf("needs %s, which is not offered", n)
			}
		}
	}
	return ""
}

// nodes returns the node ids of all brokers, sorted.
func (c *cluster) nodes() []int32 { return slices.Sorted(maps.Keys(c.brokers)) }

// oneOfEachRack returns the lowest node id of each rack, in order.
func (c *cluster) oneOfEachRack() (nodes []int32) {
	seen := map[string]bool{}
	for _, id := range slices.Sorted(maps.Keys(c.racks)) {
		if !seen[c.racks[id]] {
			nodes = append(nodes, id)
		}
		seen[c.racks[id]] = true
	}
	return nodes
}

// seeds returns the advertised addresses of all brokers, ordered by node id.
func (c *cluster) seeds() []string {
	var all []string
	for _, id := range c.nodes() {
		all = append(all, c.brokers[id])
	}
	return all
}

func (c *cluster) target(addresses []string) Target {
	return Target{Addresses: addresses, ClusterID: c.id, Brokers: len(c.brokers), Speaks: c.guess, Features: c.features}
}
