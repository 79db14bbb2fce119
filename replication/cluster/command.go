package cluster

import (
	"bytes"
	"encoding/json"
	"errors"
	"fmt"
	"io"
)

// commandVersion is the newest version of commands that this release writes and reads.
const commandVersion = 1

// A command is one record of the metadata log; exactly one of its pointers is set. It holds everything that its effect
// depends on, so that every node computes the same state. The format is described in docs/internals/format/metadata.md.
type command struct {
	Version int `json:"v"`

	Found        *foundCluster  `json:"found,omitempty"`
	Register     *Broker        `json:"registerBroker,omitempty"`
	Unregister   *unregister    `json:"unregisterBroker,omitempty"`
	CreateTopic  *Topic         `json:"createTopic,omitempty"`
	DeleteTopic  *deleteTopic   `json:"deleteTopic,omitempty"`
	AddPartition *addPartitions `json:"addPartitions,omitempty"`

	ChangePartitions *changePartitions `json:"changePartitions,omitempty"`

	SetConfigs  *setConfigs      `json:"setConfigs,omitempty"`
	SetFeature  *setFeature      `json:"setFeature,omitempty"`
	ProducerIDs *producerIDs     `json:"producerIds,omitempty"`
	SetQuotas   *setQuotas       `json:"setQuotas,omitempty"`
	SetScram    *ScramAlteration `json:"setScram,omitempty"`
	SetACL      *setACL          `json:"setAcl,omitempty"`
	MoveClock   *moveClock       `json:"moveClock,omitempty"`
}

// foundCluster creates the cluster. It is the first command of every metadata log.
type foundCluster struct {
	ClusterID string           `json:"clusterId"`
	Features  map[string]int16 `json:"features"`
}

type unregister struct {
	Broker int32 `json:"broker"`
}

type deleteTopic struct {
	ID   UUID  `json:"id"`
	Time int64 `json:"time"`
}

// addPartitions appends partitions to a topic.
type addPartitions struct {
	ID         UUID        `json:"id"`
	Partitions []Partition `json:"partitions"`
}

// changePartitions replaces the records of partitions.
type changePartitions struct {
	ID         UUID                `json:"id"`
	Partitions map[int32]Partition `json:"partitions"`
}

// setConfigs changes dynamic configurations; null removes one.
type setConfigs struct {
	Resource Resource           `json:"resource"`
	Values   map[string]*string `json:"values"`
}

// setFeature finalizes a feature; level 0 removes it.
type setFeature struct {
	Name  string `json:"name"`
	Level int16  `json:"level"`
}

// producerIDs grants a block of producer ids to a broker.
type producerIDs struct {
	Broker int32 `json:"broker"`
	First  int64 `json:"first"`
	Count  int32 `json:"count"`
}

var errCommand = errors.New("not a metadata command")

// encode returns the command as JSON with the current version, for use as the value of its record.
func (c command) encode() []byte {
	c.Version = commandVersion
	b, err := json.Marshal(c)
	if err != nil {
		panic("cluster: command does not encode: " + err.Error()) // cannot happen with this package's types
	}
	return b
}

// decodeCommand parses and validates the value of a metadata record. It rejects unknown versions and fields, because a
// node must not continue with metadata that it has applied only in part.
func decodeCommand(value []byte) (command, error) {
	var form struct {
		Version int `json:"v"`
	}
	if err := json.Unmarshal(value, &form); err != nil {
		return command{}, fmt.Errorf("%w: %w", errCommand, err)
	}
	if form.Version < 1 || form.Version > commandVersion {
		return command{}, fmt.Errorf("version %d, this program reads 1 to %d: %w", form.Version, commandVersion, errCommand)
	}
	var c command
	d := json.NewDecoder(bytes.NewReader(value))
	d.DisallowUnknownFields()
	if err := d.Decode(&c); err != nil {
		return command{}, fmt.Errorf("%w: %w", errCommand, err)
	}
	if _, err := d.Token(); !errors.Is(err, io.EOF) {
		return command{}, fmt.Errorf("bytes after the command: %w", errCommand)
	}
	return c, c.check()
}

// check returns an error if the command is malformed, regardless of the state: it does not set exactly one operation,
// or a required field is missing or out of range.
func (c command) check() error {
	set := 0
	for _, one := range []bool{
		c.Found != nil, c.Register != nil, c.Unregister != nil, c.CreateTopic != nil, c.DeleteTopic != nil,
		c.AddPartition != nil, c.ChangePartitions != nil, c.SetConfigs != nil, c.SetFeature != nil, c.ProducerIDs != nil,
		c.SetQuotas != nil, c.SetScram != nil, c.SetACL != nil, c.MoveClock != nil,
	} {
		if one {
			set++
		}
	}
	if set != 1 {
		return fmt.Errorf("a record has %d commands instead of one: %w", set, errCommand)
	}
	switch {
	case c.Found != nil && c.Found.ClusterID == "":
		return fmt.Errorf("empty cluster id: %w", errCommand)
	case c.CreateTopic != nil && (c.CreateTopic.Name == "" || c.CreateTopic.ID == UUID{} || len(c.CreateTopic.Partitions) == 0):
		return fmt.Errorf("topic without name, id or partitions: %w", errCommand)
	case c.ProducerIDs != nil && (c.ProducerIDs.Count <= 0 || c.ProducerIDs.First < 0 || c.ProducerIDs.First+int64(c.ProducerIDs.Count) < 0):
		return fmt.Errorf("producer ids from %d, %d of them: %w", c.ProducerIDs.First, c.ProducerIDs.Count, errCommand)
	case c.SetQuotas != nil && len(c.SetQuotas.Entity) == 0:
		return fmt.Errorf("quotas of nobody: %w", errCommand)
	case c.SetScram != nil && (c.SetScram.User == "" || c.SetScram.Mechanism == ""):
		return fmt.Errorf("a SCRAM credential without user or mechanism: %w", errCommand)
	case c.SetACL != nil && (c.SetACL.Rule.Name == "" || c.SetACL.Rule.Principal == ""):
		return fmt.Errorf("an ACL without resource or principal: %w", errCommand)
	case c.MoveClock != nil && (c.MoveClock.Ahead < 0 || c.MoveClock.Ahead > maxAhead.Milliseconds()):
		return fmt.Errorf("a clock that is %d ms ahead: %w", c.MoveClock.Ahead, errCommand)
	case c.SetFeature != nil && (c.SetFeature.Name == "" || c.SetFeature.Level < 0):
		return fmt.Errorf("feature %q level %d: %w", c.SetFeature.Name, c.SetFeature.Level, errCommand)
	}
	return nil
}
