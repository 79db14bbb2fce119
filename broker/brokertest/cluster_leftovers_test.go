package brokertest_test

import (
	"encoding/hex"
	"errors"
	"fmt"
	"io/fs"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"github.com/twmb/franz-go/pkg/kadm"
	"golang.org/x/sync/errgroup"

	"github.com/oncelog/oncelog/broker/brokertest"
	"github.com/oncelog/oncelog/log/vfs"
)

// A broker that was killed before it stored its metadata catches up with the controller when it restarts, and removes
// the files of a topic that was deleted meanwhile.
func TestTopicDeletedWhileABrokerIsDown(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		c := brokertest.StartCluster(t, 3, brokertest.Options{})
		admin := kadm.NewClient(clusterClient(t, c))
		made, err := admin.CreateTopic(t.Context(), 4, 3, nil, "gone")
		if err != nil {
			t.Fatal(err)
		}
		disk := c.Servers[2].FS
		if err := c.Kill(3); err != nil {
			t.Fatal(err)
		}
		time.Sleep(3 * time.Second)
		if _, err := admin.DeleteTopic(t.Context(), "gone"); err != nil {
			t.Fatal(err)
		}
		if err := c.Start(t.Context(), 3); err != nil {
			t.Fatal(err)
		}
		time.Sleep(3 * time.Second)
		entries, err := disk.ReadDir("data")
		if err != nil {
			t.Fatal(err)
		}
		for _, e := range entries {
			if strings.HasPrefix(e.Name(), hex.EncodeToString(made.ID[:])) {
				t.Errorf("folder %s of the deleted topic is there", e.Name())
			}
		}
	})
}

// A broker removes the files of a topic that is deleted while the broker starts, and is still removing older ones.
func TestTopicDeletedWhileABrokerStarts(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		c := brokertest.StartCluster(t, 3, brokertest.Options{})
		admin := kadm.NewClient(clusterClient(t, c))
		made, err := admin.CreateTopics(t.Context(), 1, 3, nil, "first", "second")
		if err := errors.Join(err, made.Error()); err != nil {
			t.Fatal(err)
		}
		directory := func(topic string) string { return fmt.Sprintf("%x-0", [16]byte(made[topic].ID)) }
		disk := c.Faults(3)
		time.Sleep(time.Second)
		if err := c.Stop(3); err != nil {
			t.Fatal(err)
		}
		if _, err := admin.DeleteTopic(t.Context(), "first"); err != nil {
			t.Fatal(err)
		}
		disk.SetRules(vfs.Rule{Op: vfs.OpRemove, Pattern: directory("first") + "*", Times: 1, Delay: 10 * time.Second})
		var starting errgroup.Group
		starting.Go(func() error { return c.Start(t.Context(), 3) })
		time.Sleep(5 * time.Second)
		if _, err := disk.Stat("data/" + directory("second")); err != nil {
			t.Fatal(err)
		}
		_, err = admin.DeleteTopic(t.Context(), "second")
		if err := errors.Join(err, starting.Wait()); err != nil {
			t.Fatal(err)
		}
		time.Sleep(3 * time.Second)
		if _, err := disk.Stat("data/" + directory("second")); !errors.Is(err, fs.ErrNotExist) {
			t.Errorf("the directory of the second topic: got %v, want that it does not exist", err)
		}
	})
}
