package verify

import (
	"strings"
	"time"

	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/kmsg"
	"github.com/twmb/franz-go/pkg/kversion"
)

// A Style makes the clients of a load behave as those of other libraries do. In each one but
// DefaultStyle, producers time out and raise their epoch, and a transactional producer goes on after
// it has aborted a failed transaction. Only DefaultStyle works with every broker.
type Style string

// The styles.
const (
	DefaultStyle Style = ""
	OldVersions  Style = "old versions"   // no leader epochs or fetch sessions, as in KafkaJS; eager groups; a pipeline with TV1
	StaticEager  Style = "static members" // eager groups of static members; a pipeline with TV1
	ServerAssign Style = "KIP-848"        // groups of the new protocol; a pipeline with TV2
)

// withoutEpochs returns the options of a consumer that uses no leader epochs and no fetch sessions.
func withoutEpochs() []kgo.Opt {
	versions := kversion.V2_3_0()
	versions.SetMaxKeyVersion(kmsg.Metadata.Int16(), 6)
	versions.SetMaxKeyVersion(kmsg.ListOffsets.Int16(), 3)
	versions.SetMaxKeyVersion(kmsg.OffsetForLeaderEpoch.Int16(), -1)
	return []kgo.Opt{kgo.MaxVersions(versions), kgo.DisableFetchSessions()}
}

// memberStyle returns the options of the style for a member of group.
func (l *Load) memberStyle(sess *clientSession, group string) []kgo.Opt {
	eager := kgo.Balancers(kgo.RangeBalancer())
	switch {
	case l.options.Style == DefaultStyle || group == l.names.upgraded:
		return nil
	case l.options.Style == ServerAssign:
		return []kgo.Opt{kgo.ServerSideBalancer(), kgo.Balancers(kgo.StickyBalancer())}
	case l.options.Style == StaticEager:
		process, _, _ := strings.Cut(sess.name, "/")
		return []kgo.Opt{kgo.MaxVersions(kversion.V3_7_0()), eager, kgo.InstanceID(process)}
	case group == l.names.pipe: // guarantee 17 needs KIP-447
		return []kgo.Opt{kgo.MaxVersions(kversion.V2_5_0()), eager}
	}
	return append(withoutEpochs(), eager)
}

// pipelineHasTV1 reports whether the style limits the pipeline to TV1.
func (l *Load) pipelineHasTV1() bool {
	return l.options.Style == OldVersions || l.options.Style == StaticEager
}

// versionStyle returns the options of the style for a producer or a consumer without a transaction or a group.
func (l *Load) versionStyle() []kgo.Opt {
	if l.options.Style == OldVersions {
		return withoutEpochs()
	}
	return nil
}

// producerStyle returns the options of the style for an idempotent producer.
func (l *Load) producerStyle() []kgo.Opt {
	if l.options.Style == DefaultStyle {
		return nil
	}
	return append(l.versionStyle(), kgo.RecordDeliveryTimeout(time.Second))
}

// tv1Versions returns the request versions of a producer that uses TV1.
func (l *Load) tv1Versions() *kversion.Versions {
	switch l.options.Style {
	case OldVersions:
		return kversion.V2_3_0()
	case StaticEager:
		return kversion.V2_5_0()
	}
	return kversion.V3_8_0()
}
