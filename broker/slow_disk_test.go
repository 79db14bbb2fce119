package broker_test

import (
	"testing"
	"testing/synctest"
	"time"

	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kgo"

	"github.com/oncelog/oncelog/broker/brokertest"
	"github.com/oncelog/oncelog/log/vfs"
)

// A broker whose rolls wait for its disk holds nothing that another broker of the process needs.
func TestASlowDiskDelaysNoOtherBroker(t *testing.T) {
	const many = 320 // more than the permits under any limit on open files
	synctest.Test(t, func(t *testing.T) {
		start := func(disk vfs.FS, partitions int32) (write func()) {
			c := client(t, brokertest.Start(t, brokertest.Options{FS: disk}), kgo.RecordPartitioner(kgo.ManualPartitioner()))
			if _, err := kadm.NewClient(c).CreateTopic(t.Context(), partitions, 1, map[string]*string{"segment.ms": new("1000")}, "t"); err != nil {
				t.Fatal(err)
			}
			return func() {
				var records []*kgo.Record
				for partition := range partitions {
					records = append(records, &kgo.Record{Topic: "t", Partition: partition})
				}
				if err := c.ProduceSync(t.Context(), records...).FirstErr(); err != nil {
					t.Error(err)
				}
			}
		}
		disk := vfs.NewErr(vfs.NewMem())
		writeSlow, writeHealthy := start(disk, many), start(vfs.NewMem(), 1)
		writeSlow()
		writeHealthy()
		time.Sleep(2 * time.Second)
		disk.SetRules(vfs.Rule{Pattern: "*.index", Delay: 5 * time.Second})
		began, slowTook := time.Now(), make(chan time.Duration)
		go func() {
			writeSlow()
			slowTook <- time.Since(began)
		}()
		time.Sleep(time.Second)
		writeHealthy()
		if took := time.Since(began) - time.Second; took > 100*time.Millisecond {
			t.Errorf("the healthy broker took %v", took)
		}
		disk.SetRules()
		if took := <-slowTook; took < time.Second {
			t.Errorf("the slow broker took only %v, so it has not rolled", took)
		}
	})
}
