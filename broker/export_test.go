package broker

import (
	"time"

	"github.com/oncelog/oncelog/broker/share"
)

// Golden exposes the -golden flag to the external tests.
var Golden = golden

// DeletedTopics returns the number of deleted topics that the metadata remembers.
func (b *Broker) DeletedTopics() int {
	return len(b.core.(*core).image().Unneeded(time.Now().Add(1 << 60)))
}

// ShareStore returns the store that this broker uses as the leader of partitions that share groups read.
func (b *Broker) ShareStore() share.Store { return shareStore{b.core.(*core)} }
