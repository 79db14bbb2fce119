package settings

import (
	"fmt"
	"log/slog"
)

const withoutZooKeeper = "oncelog does not use ZooKeeper; other brokers with the same zookeeper.connect do not see its records. " +
	"To form one cluster, give all brokers the same cluster.id (CLUSTER_ID) and " +
	"controller.quorum.voters (KAFKA_CONTROLLER_QUORUM_VOTERS, with ID@HOST:PORT of each broker). Also give each broker a controller " +
	"listener on that port: name it in controller.listener.names (KAFKA_CONTROLLER_LISTENER_NAMES), add it to " +
	"listener.security.protocol.map (KAFKA_LISTENER_SECURITY_PROTOCOL_MAP), and list it with all other listeners in " +
	"listeners (KAFKA_LISTENERS). If this is the only broker, remove zookeeper.connect (KAFKA_ZOOKEEPER_CONNECT)"

// CheckZooKeeper handles a broker that has zookeeper.connect, but is a cluster of its own because p names no other broker.
// It returns an error if the id is above 1, which suggests other brokers, and the data directory is new. Otherwise it
// only logs a warning: a single broker with this setting must start, and existing records must stay readable.
func (s *Broker) CheckZooKeeper(p Plan, isNew bool, logger *slog.Logger) error {
	address := s.Static["zookeeper.connect"]
	hasPeers := len(p.Voters) > 1 || len(p.Bootstrap) > 0 || !p.Founds(s.NodeID)
	if address == "" || hasPeers {
		return nil
	}
	if isNew && s.NodeID > 1 {
		return fmt.Errorf("broker %d would be a cluster of its own, because %s", s.NodeID, withoutZooKeeper)
	}
	logger.Warn("this broker is a cluster of its own, because "+withoutZooKeeper, "zookeeper.connect", address, "node.id", s.NodeID)
	return nil
}
