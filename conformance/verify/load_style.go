package verify

import (
	"strings"
	"time"

	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/kmsg"
	"github.com/twmb/franz-go/pkg/kversion"

	"github.com/oncelog/oncelog/internal/clientstyle"
)

// This file has the client options of each clientstyle.Style.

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
	case l.style == clientstyle.Default || group == l.names.upgraded:
		return nil
	case l.style == clientstyle.ServerAssign:
		return []kgo.Opt{kgo.ServerSideBalancer(), kgo.Balancers(kgo.StickyBalancer())}
	case l.style == clientstyle.StaticEager:
		process, _, _ := strings.Cut(sess.name, "/")
		return []kgo.Opt{kgo.MaxVersions(kversion.V3_7_0()), eager, kgo.InstanceID(process)}
	case group == l.names.pipe: // guarantee 17 needs KIP-447
		return []kgo.Opt{kgo.MaxVersions(kversion.V2_5_0()), eager}
	}
	return append(withoutEpochs(), eager)
}

// pipelineHasTV1 reports whether the style limits the pipeline to TV1.
func (l *Load) pipelineHasTV1() bool {
	return l.style == clientstyle.OldVersions || l.style == clientstyle.StaticEager
}

// versionStyle returns the options of the style for a producer or a consumer without a transaction or a group.
func (l *Load) versionStyle() []kgo.Opt {
	if l.style == clientstyle.OldVersions {
		return withoutEpochs()
	}
	return nil
}

// producerStyle returns the options of the style for an idempotent producer.
func (l *Load) producerStyle() []kgo.Opt {
	if l.style == clientstyle.Default {
		return nil
	}
	return append(l.versionStyle(), kgo.RecordDeliveryTimeout(time.Second))
}

// tv1Versions returns the request versions of a producer that uses TV1.
func (l *Load) tv1Versions() *kversion.Versions {
	switch l.style {
	case clientstyle.OldVersions:
		return kversion.V2_3_0()
	case clientstyle.StaticEager:
		return kversion.V2_5_0()
	}
	return kversion.V3_8_0()
}
