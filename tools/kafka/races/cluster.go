package main

import (
	"context"
	"errors"
	"fmt"
	"os"
	"slices"
	"strconv"
	"strings"
	"sync"
	"sync/atomic"

	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/oncelog/oncelog/tools/internal/server"
)

// A cluster is one or several brokers of Kafka or oncelog.
type cluster struct {
	bootstrap string
	brokers   []int32      // their ids
	attempts  atomic.Int64 // so far

	topicsByLeader sync.Map // from a broker's id to the function that creates its shared topics once
}

// connect returns a cluster as soon as it lists the given number of brokers.
func connect(bootstrap string, brokers int) (*cluster, error) {
	c := &cluster{bootstrap: bootstrap}
	client, err := newClient(bootstrap)
	if err != nil {
		return nil, err
	}
	defer client.Close()
	return c, catch(func() {
		await(fmt.Sprintf("%d brokers", brokers), func() bool {
			c.brokers = nil
			request := &kmsg.MetadataRequest{Topics: []kmsg.MetadataRequestTopic{}}
			for _, b := range must[*kmsg.MetadataResponse](client.SeedBrokers()[0], request).Brokers {
				c.brokers = append(c.brokers, b.NodeID)
			}
			return len(c.brokers) == brokers
		})
		slices.Sort(c.brokers)
	})
}

// settle returns when all brokers have applied the earlier changes of the metadata. A broker of Kafka that still creates the
// partitions of an earlier probe would be late in every attempt of the next one.
func (c *cluster) settle() error {
	a, err := c.newAttempt()
	if err != nil {
		return err
	}
	defer a.client.Close()
	return catch(func() { do(a.createTopic(), listOffsets([]string{a.name}, 0)) })
}

// An oncelog describes a cluster of oncelog dev.
type oncelog struct {
	program string
	brokers int
	strict  bool
}

// with starts the brokers on free ports, calls f, and ends them.
func (o oncelog) with(f func(*cluster) error) (err error) {
	cmd := server.Dev(context.Background(), o.program, "--brokers", strconv.Itoa(o.brokers), "--headless")
	if o.strict {
		cmd.Args = append(cmd.Args, "--strict")
	}
	cmd.Env = slices.DeleteFunc(os.Environ(), isSetting)
	s, err := server.Start(cmd)
	if err != nil {
		return err
	}
	defer func() {
		if err = errors.Join(err, s.Stop()); err != nil {
			err = fmt.Errorf("%w\n%s", err, s.Log())
		}
	}()
	c, err := connect(s.Bootstrap, o.brokers)
	if err != nil {
		return err
	}
	return f(c)
}

// isSetting reports whether oncelog would take a setting from a variable of the environment.
func isSetting(variable string) bool {
	return strings.HasPrefix(variable, "KAFKA_") || strings.HasPrefix(variable, "ONCELOG_")
}
