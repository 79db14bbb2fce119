package cluster

import (
	"cmp"
	"maps"
	"slices"

	"github.com/oncelog/oncelog/protocol/acl"
)

// An Image is the metadata at one offset of its log. It and everything reachable from it are immutable; a later state
// is another Image that shares the unchanged parts.
type Image struct {
	// Offset is the offset after the last command applied, or -1 before the first. Kafka calls it the metadata offset; it
	// is the epoch of finalized features.
	Offset int64
	// ClusterID is empty until the cluster has been founded.
	ClusterID string

	ahead          int64 // how far the clock is ahead, in ms; see Ahead
	nextProducerID int64
	features       map[string]int16
	foundedShare   int16 // share.version at the founding; 0 if the state file lacks that field
	brokers        map[int32]*Broker
	left           map[int32]struct{} // unregistered, and not registered again
	topics         map[string]*Topic
	ids            map[UUID]*Topic
	sorted         []*Topic // the values of topics, by name
	dead           map[UUID]DeadTopic
	configs        map[Resource]map[string]string // of brokers and groups; a topic holds its own
	quotas         map[string]*Quota              // by QuotaEntity.key
	users          map[string]*ScramUser
	acls           map[acl.Rule]struct{}
	aclsSince      int64 // the offset at which acls last changed
	quotasSince    int64 // the same for quotas
}

// A Broker is a registered node.
type Broker struct {
	ID int32 `json:"id"`
	// Epoch is the offset of the registration, so a later one is higher.
	Epoch     int64      `json:"epoch"`
	Listeners []Listener `json:"listeners"`
	Rack      string     `json:"rack,omitempty"`
	// Address is where other nodes reach the broker. It is empty for a broker that runs alone.
	Address string `json:"address,omitempty"`
	// Joining means that the broker has not registered yet, because it lacks the newest metadata. It is hidden from
	// clients, and no replicas are placed on it.
	Joining bool `json:"joining,omitempty"`
}

// A Listener is an advertised address of a broker.
type Listener struct {
	Name     string `json:"name"`     // such as PLAINTEXT
	Protocol string `json:"protocol"` // security protocol, such as SASL_SSL
	Host     string `json:"host"`
	Port     int32  `json:"port"`
}

// A Topic is the metadata of an existing topic.
type Topic struct {
	Name       string            `json:"name"`
	ID         UUID              `json:"id"`
	Internal   bool              `json:"internal,omitempty"`
	Created    int64             `json:"created"` // in ms since the Unix epoch
	Configs    map[string]string `json:"configs,omitempty"`
	Partitions []Partition       `json:"partitions"` // indexed by partition number
	// Keyed is the number of partitions that an internal topic had before partitions were added to it, or 0 if none were.
	// See KeyedPartitions.
	Keyed int32 `json:"keyed,omitempty"`
	// Clock lists the moves of the clock since the topic was created, oldest first. It is nil if the clock was never ahead.
	Clock []ClockMove `json:"clock,omitempty"`
}

// KeyedPartitions returns the number of partitions of an internal topic over which groups or transactional ids are
// hashed, which is its original number. Partitions that are added later stay empty: with a different number, each group
// would map to another partition and lose its offsets.
func (t *Topic) KeyedPartitions() int32 {
	if t.Keyed > 0 {
		return t.Keyed
	}
	return int32(len(t.Partitions))
}

// A Partition is the metadata of a partition. Replicas is the intended assignment; the actual voters are those of the
// partition's own Raft configuration.
type Partition struct {
	ID       int32   `json:"-"`
	Replicas []int32 `json:"replicas"` // preferred leader first
	// Adding and Removing list the Replicas that are being added and removed while the partition is reassigned (KIP-455).
	Adding   []int32 `json:"adding,omitempty"`
	Removing []int32 `json:"removing,omitempty"`
	// Returning lists the replicas that were being removed until a later request kept them. They may already have lost
	// their votes, so restoring them takes a change of the group.
	Returning []int32 `json:"returning,omitempty"`
	// Founders lists the replicas that create the Raft group, if they differ from Replicas. Founded is true once the group
	// is known to exist.
	Founders []int32 `json:"founders,omitempty"`
	Founded  bool    `json:"founded,omitempty"`
	// Since is the offset of the command that last changed this record, or 0 if none has.
	Since int64 `json:"since,omitempty"`
	// Recovery is the newest unclean recovery, or nil if there was none.
	Recovery *Recovery `json:"recovery,omitempty"`
}

// A DeadTopic is a topic that was deleted. Its id is kept as long as a broker may have files of the topic, or a
// coordinator may have its offsets or transactions.
type DeadTopic struct {
	ID      UUID   `json:"id"`
	Name    string `json:"name"`
	Deleted int64  `json:"deleted"` // in ms since the Unix epoch
}

// A ResourceType is the type of resource to which a configuration belongs, with Kafka's numbers.
type ResourceType int8

// Types of resources. Source: org.apache.kafka.common.config.ConfigResource.Type.
const (
	TopicResource  ResourceType = 2
	BrokerResource ResourceType = 4
	GroupResource  ResourceType = 32
)

// A Resource identifies a topic, broker or group that can have dynamic configurations. The broker "" stands for all brokers.
type Resource struct {
	Type ResourceType `json:"type"`
	Name string       `json:"name"`
}

func newImage() *Image {
	return &Image{
		Offset:   -1,
		features: map[string]int16{},
		brokers:  map[int32]*Broker{},
		left:     map[int32]struct{}{},
		topics:   map[string]*Topic{},
		ids:      map[UUID]*Topic{},
		sorted:   []*Topic{},
		dead:     map[UUID]DeadTopic{},
		configs:  map[Resource]map[string]string{},
		quotas:   map[string]*Quota{},
		users:    map[string]*ScramUser{},
		acls:     map[acl.Rule]struct{}{},
	}
}

// clone returns a copy of the image with its own maps. The values that they point to are shared.
func (i *Image) clone() *Image {
	c := *i
	c.features = maps.Clone(i.features)
	c.brokers = maps.Clone(i.brokers)
	c.left = maps.Clone(i.left)
	c.topics = maps.Clone(i.topics)
	c.ids = maps.Clone(i.ids)
	c.sorted = slices.Clone(i.sorted)
	c.dead = maps.Clone(i.dead)
	c.configs = maps.Clone(i.configs)
	c.quotas = maps.Clone(i.quotas)
	c.users = maps.Clone(i.users)
	c.acls = maps.Clone(i.acls)
	return &c
}

// Topic returns the topic with the given name, and whether it exists.
func (i *Image) Topic(name string) (*Topic, bool) {
	t, ok := i.topics[name]
	return t, ok
}

// TopicByID returns the topic with the given id, and whether it exists.
func (i *Image) TopicByID(id UUID) (*Topic, bool) {
	t, ok := i.ids[id]
	return t, ok
}

// Topics returns all topics, sorted by name.
func (i *Image) Topics() []*Topic { return append([]*Topic(nil), i.sorted...) }

// putTopic adds t to the image, or replaces the topic of that name. The caller must own the maps of i.
func (i *Image) putTopic(t *Topic) {
	i.topics[t.Name], i.ids[t.ID] = t, t
	if at, found := i.position(t.Name); found {
		i.sorted[at] = t
	} else {
		i.sorted = slices.Insert(i.sorted, at, t)
	}
}

// removeTopic removes t from the image. The caller must own the maps of i.
func (i *Image) removeTopic(t *Topic) {
	delete(i.ids, t.ID)
	delete(i.topics, t.Name)
	if at, found := i.position(t.Name); found {
		i.sorted = slices.Delete(i.sorted, at, at+1)
	}
}

// position returns the index in i.sorted at which the named topic is, or would be inserted.
func (i *Image) position(name string) (at int, found bool) {
	return slices.BinarySearchFunc(i.sorted, name, func(t *Topic, name string) int { return cmp.Compare(t.Name, name) })
}

// Dead returns the record of the deleted topic with the given id, and whether there is one.
func (i *Image) Dead(id UUID) (DeadTopic, bool) {
	d, ok := i.dead[id]
	return d, ok
}

// Broker returns the registered or joining broker with the given id, and whether it exists.
func (i *Image) Broker(id int32) (*Broker, bool) {
	b, ok := i.brokers[id]
	return b, ok
}

// Brokers returns the registered brokers, sorted by id. It excludes those that are still joining.
func (i *Image) Brokers() []*Broker {
	return slices.DeleteFunc(i.Nodes(), func(b *Broker) bool { return b.Joining })
}

// Nodes returns both the registered and the joining brokers, sorted by id.
func (i *Image) Nodes() []*Broker {
	return slices.SortedFunc(maps.Values(i.brokers), func(a, b *Broker) int { return cmp.Compare(a.ID, b.ID) })
}

// Left reports whether the broker id was unregistered and has not registered again.
func (i *Image) Left(id int32) bool {
	_, left := i.left[id]
	return left
}

// Configs returns the dynamic configurations of a resource. The caller must not modify the map. ok is false for a topic
// that does not exist.
func (i *Image) Configs(r Resource) (values map[string]string, ok bool) {
	if r.Type == TopicResource {
		t, ok := i.topics[r.Name]
		if !ok {
			return nil, false
		}
		return t.Configs, true
	}
	return i.configs[r], true
}

// ConfiguredGroups returns the sorted names of the groups that have dynamic configurations.
func (i *Image) ConfiguredGroups() (names []string) {
	for r, values := range i.configs {
		if r.Type == GroupResource && len(values) > 0 {
			names = append(names, r.Name)
		}
	}
	slices.Sort(names)
	return names
}

// Features returns a copy of the finalized features and their levels. Features at level 0 are omitted.
func (i *Image) Features() map[string]int16 { return maps.Clone(i.features) }

// Feature returns the finalized level of a feature, or 0 if it is not finalized.
func (i *Image) Feature(name string) int16 { return i.features[name] }

// FeaturesEpoch returns the FinalizedFeaturesEpoch for ApiVersions responses. It increases with each change of the
// metadata, and is -1 before the first.
func (i *Image) FeaturesEpoch() int64 { return i.Offset }
