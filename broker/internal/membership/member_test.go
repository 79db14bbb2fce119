package membership

import (
	"context"
	"errors"
	"log/slog"
	"maps"
	"testing"
	"testing/synctest"

	"github.com/oncelog/oncelog/broker/internal/server"
	"github.com/oncelog/oncelog/broker/internal/settings"
	"github.com/oncelog/oncelog/log/vfs"
	"github.com/oncelog/oncelog/protocol/memnet"
	"github.com/oncelog/oncelog/replication"
	"github.com/oncelog/oncelog/replication/cluster"
)

func must(t *testing.T, err error) {
	t.Helper()
	if err != nil {
		t.Fatal(err)
	}
}

// openFounder starts node 1 with an empty disk in memory. It founds a cluster that other nodes can join.
func openFounder(t *testing.T) *Member {
	t.Helper()
	s, err := settings.New(map[string]string{
		"cluster.id": "c", "controller.listener.names": "CONTROLLER", "listeners": "PLAINTEXT://127.0.0.1:9092,CONTROLLER://127.0.0.1:9093",
	}, nil, nil, nil)
	must(t, err)
	plan, err := s.Plan()
	must(t, err)
	files, network, logger := vfs.NewMem(), memnet.New(), slog.New(slog.DiscardHandler)
	m := New(Config{
		Settings: s, Plan: plan, Endpoints: new(server.Endpoints), FS: files, Listen: network.Listen, Dial: network.Dial, Logger: logger,
	})
	const dir = "data"
	must(t, files.MkdirAll(dir, 0o700))
	_, mark, err := m.CheckDir(dir)
	must(t, err)
	must(t, mark())
	mesh, err := m.OpenMesh(func(context.Context, int32, []byte) ([]byte, error) { return nil, errors.ErrUnsupported })
	must(t, err)
	node, err := replication.Open(replication.Config{NodeID: 1, Dir: dir, FS: files, Logger: logger, Mesh: mesh})
	must(t, err)
	t.Cleanup(func() { must(t, node.Close(context.Background())) })
	m.AttachNode(node)
	voters, err := m.FirstVoters(t.Context())
	must(t, err)
	metadata, err := cluster.Open(t.Context(), node, voters, files, cluster.Config{NodeID: 1, ClusterID: "c", Dir: dir, Logger: logger})
	must(t, err)
	t.Cleanup(func() { must(t, metadata.Close()) })
	m.AttachMetadata(metadata)
	must(t, m.AwaitMajority(t.Context()))
	_, err = metadata.RegisterBroker(t.Context(), cluster.Broker{ID: 1, Address: m.Address()})
	must(t, err)
	return m
}

func TestNodeJoinsOnlyAsItselfAndIsRemembered(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		m := openFounder(t)
		if r := m.AcceptJoin(t.Context(), 2, JoinRequest{ID: 3, Address: "127.0.0.1:9095"}); r.Error.Err(1) == nil {
			t.Error("node 2 has added node 3")
		}
		r := m.AcceptJoin(t.Context(), 2, JoinRequest{ID: 2, Address: "127.0.0.1:9094"})
		must(t, r.Error.Err(1))
		m.FollowBrokers(m.image())
		stored, _, err := readFormat(m.cfg.FS, m.dir)
		must(t, err)
		if want := map[int32]string{1: "127.0.0.1:9093", 2: "127.0.0.1:9094"}; !maps.Equal(r.Nodes, want) || !maps.Equal(stored.Nodes, want) {
			t.Errorf("the response has %v and the directory %v, want %v", r.Nodes, stored.Nodes, want)
		}
	})
}
