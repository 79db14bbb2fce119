package cluster

import (
	"context"
	"fmt"

	"github.com/twmb/franz-go/pkg/kerr"
)

// Names of features.
const (
	TransactionVersion = "transaction.version"
	MetadataVersion    = "metadata.version"
	GroupVersion       = "group.version"
	ShareVersion       = "share.version"
)

// A FeatureRange is the range of levels of a feature that this release supports.
type FeatureRange struct{ Min, Max int16 }

// SupportedFeatures returns the features that this release supports and ApiVersions advertises, with their ranges of levels.
//
// Level 30 of metadata.version is 4.3-IV0, which Kafka 4.3.1 finalizes on a new cluster; level 7 is 3.3-IV3, the oldest
// that Kafka 4 supports. Source: org.apache.kafka.server.common.MetadataVersion, TransactionVersion, GroupVersion
// (4.3), ShareVersion (4.4).
func SupportedFeatures() map[string]FeatureRange {
	return map[string]FeatureRange{
		MetadataVersion:    {Min: 7, Max: 30},
		TransactionVersion: {Min: 0, Max: 2},
		GroupVersion:       {Min: 0, Max: 1},
		ShareVersion:       {Min: 0, Max: 2},
	}
}

// defaultFeatures returns the feature levels that are finalized by default in a new cluster.
func defaultFeatures() map[string]int16 {
	return map[string]int16{MetadataVersion: 30, TransactionVersion: 2, GroupVersion: 1, ShareVersion: 2}
}

// checkFeature returns an error unless this release supports the named feature at the given level.
//
// Errors: INVALID_UPDATE_VERSION. Source: KIP-584,
// org.apache.kafka.controller.FeatureControlManager.
func checkFeature(name string, level int16) error {
	supported, ok := SupportedFeatures()[name]
	if !ok {
		return fmt.Errorf("feature %q is not supported: %w", name, kerr.InvalidUpdateVersion)
	}
	if level < supported.Min || level > supported.Max {
		return fmt.Errorf("feature %s must have a level from %d to %d, not %d: %w",
			name, supported.Min, supported.Max, level, kerr.InvalidUpdateVersion)
	}
	return nil
}

// decideFeature validates level and returns the command that finalizes it for the named feature, or none if the feature
// already has that level.
//
// Errors: INVALID_UPDATE_VERSION, also for a metadata.version below the current one, because the metadata written
// since may need the current one.
func decideFeature(img *Image, name string, level int16) ([]command, error) {
	if err := checkFeature(name, level); err != nil {
		return nil, err
	}
	present := img.Feature(name)
	if level == present {
		return nil, nil
	}
	if name == MetadataVersion && level < present {
		return nil, fmt.Errorf("metadata.version is %d and cannot go down to %d: %w", present, level, kerr.InvalidUpdateVersion)
	}
	return []command{{SetFeature: &setFeature{Name: name, Level: level}}}, nil
}

// Types of a feature update. Source: org.apache.kafka.clients.admin.FeatureUpdate.UpgradeType.
const (
	Upgrade         int8 = 1
	SafeDowngrade   int8 = 2
	UnsafeDowngrade int8 = 3
)

// A FeatureUpdate requests a level of a feature; level 0 removes the feature.
type FeatureUpdate struct {
	Name  string `json:"name"`
	Level int16  `json:"level"`
	Type  int8   `json:"type"`
}

// featureUpdates is a request for several updates, which are applied atomically.
type featureUpdates struct {
	Updates      []FeatureUpdate `json:"updates"`
	ValidateOnly bool            `json:"validateOnly,omitempty"`
}

// UpdateFeatures finalizes new levels of features, either all of them or none. With validateOnly, it only checks the updates.
//
// Errors: INVALID_UPDATE_VERSION, NOT_CONTROLLER.
func (m *Metadata) UpdateFeatures(ctx context.Context, updates []FeatureUpdate, validateOnly bool) error {
	_, err := m.change(ctx, change{Features: &featureUpdates{updates, validateOnly}})
	return err
}

// decideUpdates returns the commands for all feature updates in req, or an error if any of them is invalid. With
// ValidateOnly it returns no commands. node is the id of this node, the controller, for error messages.
func decideUpdates(img *Image, req featureUpdates, node int32) (commands []command, err error) {
	for _, u := range req.Updates {
		if why := u.refusal(img, node); why != "" {
			return nil, kafkaError(kerr.InvalidUpdateVersion, "The update failed for all features since the following feature had an error: %s", why)
		}
		if img.Feature(u.Name) != u.Level {
			commands = append(commands, command{SetFeature: &setFeature{Name: u.Name, Level: u.Level}})
		}
	}
	if req.ValidateOnly {
		commands = nil
	}
	return commands, nil
}

// refusal returns the reason why the update is invalid, in the wording of Kafka's controller, or "" if it is valid.
// metadata.version can never be lowered, because level 30 changed the contents of the metadata. Source:
// org.apache.kafka.controller.FeatureControlManager.updateFeature.
func (u FeatureUpdate) refusal(img *Image, node int32) string {
	supported, known := SupportedFeatures()[u.Name]
	present, why := img.Feature(u.Name), ""
	switch {
	case u.Type < Upgrade || u.Type > UnsafeDowngrade:
		why = "The controller does not support the given upgrade type."
	case u.Level < 0:
		why = "A feature version cannot be less than 0."
	case !known && u.Level == 0:
		why = fmt.Sprintf("Feature %s not found.", u.Name)
	case !known:
		why = fmt.Sprintf("Local controller %d does not support this feature.", node)
	case u.Level < supported.Min || u.Level > supported.Max:
		why = fmt.Sprintf("Local controller %d only supports versions %d-%d", node, supported.Min, supported.Max)
	case u.Level < present && u.Type == Upgrade:
		why = "Can't downgrade the version of this feature without setting the upgrade type to either safe or unsafe downgrade."
	case u.Level > present && u.Type != Upgrade:
		why = "Can't downgrade to a newer version."
	case u.Level < present && u.Name == MetadataVersion:
		return u.downgradeRefusal(present)
	default:
		return ""
	}
	return fmt.Sprintf("Invalid update version %d for feature %s. %s", u.Level, u.Name, why)
}

func (u FeatureUpdate) downgradeRefusal(present int16) string {
	why := "Refusing to perform the requested downgrade because it might delete metadata information."
	if u.Type == UnsafeDowngrade {
		why = "Unsafe metadata downgrade is not supported in this version."
	}
	return fmt.Sprintf("Unsupported metadata.version downgrade from %d to %d. %s", present, u.Level, why)
}
