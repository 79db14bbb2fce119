package broker

import (
	"testing"
	"testing/synctest"
	"time"

	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/oncelog/oncelog/log/vfs"
)

// After a restart with new limits in server.properties, dynamic settings that violate them are clamped, and other
// dynamic settings keep their values.
func TestDynamicSettingsOutliveNewLimits(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		disk := vfs.NewMem()
		b, _ := openOn(t, disk, nil)
		r := kmsg.NewPtrIncrementalAlterConfigsRequest()
		r.Version = 1
		all := kmsg.IncrementalAlterConfigsRequestResource{ResourceType: kmsg.ConfigResourceTypeBroker}
		for name, value := range map[string]string{
			"group.share.assignment.interval.ms": "10000", "group.consumer.assignment.interval.ms": "10", "min.insync.replicas": "3",
		} {
			all.Configs = append(all.Configs, kmsg.IncrementalAlterConfigsRequestResourceConfig{Name: name, Value: &value})
		}
		r.Resources = append(r.Resources, all)
		noError(t, ask(t, b, r, kmsg.NewPtrIncrementalAlterConfigsResponse()).Resources[0].ErrorCode)
		if err := b.Close(t.Context()); err != nil {
			t.Fatal(err)
		}
		limits := map[string]string{"group.share.max.assignment.interval.ms": "5000", "group.consumer.min.assignment.interval.ms": "100"}
		b, _ = openOn(t, disk, limits)
		synctest.Wait()
		s := b.settings()
		if s.GroupDefaults().Share.Assignment != 5*time.Second || s.GroupDefaults().Assignment != 100*time.Millisecond ||
			s.MinInSyncReplicas != 3 {
			t.Errorf("the intervals are %v and %v, and min.insync.replicas %d; want 5s, 100ms and 3",
				s.GroupDefaults().Share.Assignment, s.GroupDefaults().Assignment, s.MinInSyncReplicas)
		}
	})
}
