package eachfault

import (
	"fmt"
	"path/filepath"
	"testing"

	bolt "go.etcd.io/bbolt"

	"github.com/oncelog/oncelog/broker"
	"github.com/oncelog/oncelog/broker/brokertest"
)

func TestEachOrderGetsARow(t *testing.T) {
	kafka := brokertest.Start(t, brokertest.Options{TCP: true, Topics: []broker.NewTopic{{Name: "orders", Partitions: 1}}})
	file := filepath.Join(t.TempDir(), "orders.db")
	kafka.RunCommand(t, brokertest.Command{Args: []string{"go", "run", "./sink"}, Env: map[string]string{"DATABASE": file}})
	send := func(n int) error { return kafka.Send(t.Context(), "orders", fmt.Sprint("order-", n)) }
	kafka.EachFault(t, send, func(n int) error {
		database, err := bolt.Open(file, 0, &bolt.Options{ReadOnly: true})
		if err != nil {
			return err
		}
		defer database.Close()
		return database.View(func(tx *bolt.Tx) error {
			if rows := tx.Bucket([]byte("orders")).Stats().KeyN; rows != n+1 {
				return fmt.Errorf("%d rows, want %d", rows, n+1)
			}
			return nil
		})
	})
}
