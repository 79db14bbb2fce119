package cluster

import (
	"context"
	"fmt"
	"maps"
	"slices"

	"github.com/twmb/franz-go/pkg/kerr"
)

// Earlier releases support all levels of all features, except share.version 2. So that level is finalized only if each broker
// confirms it, and while it is, a broker that lacks it cannot register.

// newShareVersion is the level of share.version that earlier releases lack.
const newShareVersion = 2

// checkBrokersSupport returns an error if c raises share.version to a level that not all brokers confirm that they support.
//
// Errors: INVALID_UPDATE_VERSION.
func (m *Metadata) checkBrokersSupport(ctx context.Context, c change) error {
	if m.cfg.CheckSupport == nil || !m.raisesShareVersion(c) {
		return nil
	}
	if err := m.cfg.CheckSupport(ctx, ShareVersion, newShareVersion); err != nil {
		return refusal(kerr.InvalidUpdateVersion, "Invalid update version %d for feature %s: %v", newShareVersion, ShareVersion, err)
	}
	return nil
}

func (m *Metadata) raisesShareVersion(c change) bool {
	img := m.Image()
	switch {
	case img.ClusterID == "" || img.Feature(ShareVersion) >= newShareVersion:
		return false
	case c.SetFeature != nil:
		return *c.SetFeature == setFeature{ShareVersion, newShareVersion}
	case c.Features != nil:
		return slices.Contains(c.Features.Updates, FeatureUpdate{ShareVersion, newShareVersion, Upgrade})
	}
	return c.Reset != nil && m.resetFeatures(img)[ShareVersion] >= newShareVersion
}

// resetFeatures returns the feature levels that a reset of the cluster restores: the defaults, overridden by
// Config.Features. A cluster that an earlier release created returns to share.version 1.
func (m *Metadata) resetFeatures(img *Image) map[string]int16 {
	features := defaultFeatures()
	if img.ClusterID != "" && img.foundedShare < newShareVersion {
		features[ShareVersion] = newShareVersion - 1
	}
	maps.Copy(features, m.cfg.Features)
	return features
}

// checkRegistering returns an error if the broker node may not register, because the newest share.version that it
// supports is below that of the cluster. Earlier releases send 0 for supported.
//
// Errors: UNSUPPORTED_VERSION.
func checkRegistering(img *Image, node int32, supported int16) error {
	if level := img.Feature(ShareVersion); level >= newShareVersion && supported < level {
		return fmt.Errorf("the cluster has %s=%d, which broker %d does not support; upgrade the broker, or downgrade the feature: %w",
			ShareVersion, level, node, kerr.UnsupportedVersion)
	}
	return nil
}
