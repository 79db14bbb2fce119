//go:build synctests

package sim_test

import (
	"context"
	"errors"
	"fmt"
	"io/fs"
	"log/slog"
	"os"
	"path/filepath"
	"slices"
	"testing/synctest"
	"time"

	"github.com/oncelog/oncelog/broker/brokertest"
	"github.com/oncelog/oncelog/internal/quorum"
	"github.com/oncelog/oncelog/internal/sleep"
	"github.com/oncelog/oncelog/log"
	"github.com/oncelog/oncelog/log/vfs"
	"github.com/oncelog/oncelog/protocol/memnet"
	"github.com/oncelog/oncelog/protocol/record"
	"github.com/oncelog/oncelog/replication"
	"github.com/oncelog/oncelog/replication/cluster"
)

var metadataDirectory = filepath.Join(dataDirectory, replication.PartitionID{TopicID: cluster.MetadataTopicID}.String())

// A host is the process and the disk of one broker in a trial of the founding. Unlike a machine, it can start with another
// configuration each time.
type host struct {
	node    int32
	network *memnet.Network
	logger  *slog.Logger
	disk    *vfs.Mem
	quorum  []int32 // its right configuration: the founders, or the bootstrap servers if it is not among them
	list    []int32 // that of its newest start
	topics  []string

	runs       bool // it may still be starting
	isIsolated bool
	isVoter    bool    // of the metadata, after the last change of brokers
	hasCluster bool    // it has finished a start in the first cluster, on its present disk
	guardians  []*host // see guard

	cancelStart context.CancelFunc
	startEnded  chan struct{} // the start's goroutine owns started until it closes this
	started     *brokertest.Server
}

func clientAddress(node int32) string { return fmt.Sprint("127.0.0.1:", 9090+node) }

func nodeAddress(node int32) string { return fmt.Sprint("127.0.0.1:", 9190+node) }

// isFounder reports whether the configuration of its newest start names it as a voter.
func (h *host) isFounder() bool { return slices.Contains(h.list, h.node) }

// start begins to start the broker with list in place of its quorum. It retries after an error, as a service manager does.
func (h *host) start(ctx context.Context, list []int32) {
	addresses := map[int32]string{}
	for _, node := range list {
		addresses[node] = nodeAddress(node)
	}
	properties := quorum.Settings(h.node, "PLAINTEXT://"+clientAddress(h.node), nodeAddress(h.node), addresses)
	properties["cluster.id"] = "founding"
	options := brokertest.Options{
		Properties: properties, Network: h.network, Host: brokertest.HostName(h.node), FS: h.disk, Logger: h.logger,
	}
	h.logger.Info("start", "list", list)
	h.list = list
	h.runs = true
	h.startEnded = make(chan struct{})
	ctx, h.cancelStart = context.WithCancel(ctx)
	go func() {
		defer close(h.startEnded)
		for ctx.Err() == nil {
			s, err := brokertest.Open(ctx, options)
			if err == nil {
				h.started = s
				return
			}
			h.logger.Info("the start failed", "error", err)
			sleep.For(ctx, 300*time.Millisecond)
		}
	}()
}

// server returns the broker, or nil while it is down or starting.
func (h *host) server() *brokertest.Server {
	select {
	case <-h.startEnded:
		return h.started
	default:
		return nil
	}
}

// end stops the broker, even during its start. Unless isClean is set, it acts like SIGKILL.
func (h *host) end(isClean bool) {
	if !h.runs {
		return
	}
	ctx, cancel := context.WithTimeout(context.Background(), time.Minute)
	defer cancel()
	if !isClean {
		h.disk.CrashAfter(0, 0)
		cancel()
	}
	h.cancelStart()
	<-h.startEnded
	var err error
	if h.started != nil {
		err = h.started.Close(ctx)
	}
	h.logger.Info("end", "clean", isClean, "error", err)
	synctest.Wait()
	h.disk.Crash(vfs.Killed, 0)
	h.started = nil
	h.runs = false
}

// hasOpenedMetadata reports whether the directory of the metadata exists.
func (h *host) hasOpenedMetadata() bool {
	_, err := h.disk.Stat(metadataDirectory)
	return err == nil
}

// A metadataCopy is a copy of a broker's metadata log at one moment.
type metadataCopy struct {
	*log.Log
	node     int32
	founding string // the checksum and the time of the first batch; empty if there is none
}

// readMetadata copies the metadata log of a broker, which must be down or blocked. The caller must close the copy.
func (h *host) readMetadata() (metadataCopy, error) {
	disk := vfs.NewMem()
	if err := copyDirectory(disk, h.disk, metadataDirectory); err != nil {
		return metadataCopy{}, err
	}
	l, err := log.Open(metadataDirectory, log.Config{Retention: log.Unlimited, RetentionBytes: log.Unlimited}, log.Options{FS: disk})
	c := metadataCopy{Log: l, node: h.node}
	if err != nil || l.EndOffset() == 0 {
		return c, err
	}
	data, err := l.Read(nil, 0, l.EndOffset(), 1, true)
	if err != nil {
		return c, err
	}
	first, err := record.Peek(data)
	if err == nil {
		c.founding = fmt.Sprintf("%08x at %d", first.CRC(), first.MaxTimestamp())
	}
	return c, err
}

// copyDirectory replaces a directory without subdirectories by that of another disk, where it need not exist.
func copyDirectory(to, from vfs.FS, directory string) error {
	entries, err := from.ReadDir(directory)
	if err != nil && !errors.Is(err, fs.ErrNotExist) {
		return err
	}
	if err := errors.Join(to.RemoveAll(directory), to.MkdirAll(directory, 0o700)); err != nil {
		return err
	}
	for _, e := range entries {
		if err := copyFile(to, from, filepath.Join(directory, e.Name())); err != nil {
			return err
		}
	}
	return nil
}

func copyFile(to, from vfs.FS, name string) error {
	info, err := from.Stat(name)
	if err != nil {
		return err
	}
	source, err := from.OpenFile(name, os.O_RDONLY, 0)
	if err != nil {
		return err
	}
	data := make([]byte, info.Size())
	if len(data) > 0 {
		_, err = source.ReadAt(data, 0)
	}
	if err := errors.Join(err, source.Close()); err != nil {
		return err
	}
	target, err := to.OpenFile(name, os.O_RDWR|os.O_CREATE|os.O_TRUNC, 0o600)
	if err != nil {
		return err
	}
	_, err = target.WriteAt(data, 0)
	return errors.Join(err, target.Close())
}
