package broker

import (
	"context"
	"maps"
	"slices"
	"strings"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/oncelog/oncelog/broker/internal/kafkaerr"
	"github.com/oncelog/oncelog/broker/internal/server"
	"github.com/oncelog/oncelog/internal/pagelookup"
	"github.com/oncelog/oncelog/protocol"
	"github.com/oncelog/oncelog/replication/cluster"
)

// isSoftwareName reports whether s is valid as a client's software name or version: ASCII letters and digits, with dots
// and hyphens between them. Source: ApiVersionsRequest.
func isSoftwareName(s string) bool {
	const between = ".-"
	const allowed = "abcdefghijklmnopqrstuvwxyzABCDEFGHIJKLMNOPQRSTUVWXYZ0123456789" + between
	return s != "" && strings.Trim(s, allowed) == "" && strings.Trim(s, between) == s
}

// ApiVersions: v0-5
//
//   - The response lists the supported API keys with their versions, and the supported and finalized features. For an
//     unknown request version, the API table responds instead of this handler, in v0 with UNSUPPORTED_VERSION.
//   - A client that expects another cluster or node gets REBOOTSTRAP_REQUIRED. One that names only one of the two gets
//     INVALID_REQUEST.
//   - oncelog's commands can request the addresses of the broker's web pages with a tagged field (package pagelookup).
//
// Versions: v3 client software (KIP-511) and features (KIP-584); v4 features whose lowest level is 0 (KAFKA-17011); v5 cluster and node id (KIP-1242).
func (b *core) apiVersions(ctx context.Context, req *kmsg.ApiVersionsRequest, resp *kmsg.ApiVersionsResponse) error {
	if req.Version >= 3 {
		if !isSoftwareName(req.ClientSoftwareName) || !isSoftwareName(req.ClientSoftwareVersion) {
			return kafkaerr.New(kerr.InvalidRequest, "client software name %q, version %q", req.ClientSoftwareName, req.ClientSoftwareVersion)
		}
		if conn := protocol.RequestFrom(ctx).Conn; conn != nil {
			conn.SetSoftware(protocol.Software{Name: req.ClientSoftwareName, Version: req.ClientSoftwareVersion})
		}
	}
	image := b.image()
	namesNode := req.Version >= 5 && req.NodeID != -1
	if namesNode != (req.ClusterID != nil) {
		return kafkaerr.New(kerr.InvalidRequest, "the cluster id and the node id must be given together")
	}
	if namesNode && (*req.ClusterID != image.ClusterID || req.NodeID != b.nodeID()) {
		return kerr.RebootstrapRequired
	}
	if l := server.LoginFrom(ctx); l != nil {
		l.NoteAPIVersions()
	}
	b.noteConnection(ctx)
	resp.ApiKeys = b.table.ApiVersions()
	supported := cluster.SupportedFeatures()
	for _, name := range slices.Sorted(maps.Keys(supported)) {
		levels := supported[name]
		if levels.Min == 0 && req.Version < 4 {
			continue
		}
		f := protocol.Append(&resp.SupportedFeatures)
		f.Name, f.MinVersion, f.MaxVersion = name, levels.Min, levels.Max
	}
	resp.FinalizedFeaturesEpoch = image.FeaturesEpoch()
	finalized := image.Features()
	for _, name := range slices.Sorted(maps.Keys(finalized)) {
		f := protocol.Append(&resp.FinalizedFeatures)
		f.Name, f.MinVersionLevel, f.MaxVersionLevel = name, finalized[name], finalized[name]
	}
	if b.cfg.Pages != nil && pagelookup.Requested(req) {
		return pagelookup.OfBroker.Write(resp, b.cfg.Pages.Get())
	}
	return nil
}
