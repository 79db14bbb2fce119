package main

import (
	"context"
	"fmt"
	"slices"
	"strings"

	"github.com/oncelog/oncelog/tools/interop/internal/driver"
)

// A library is the newest version of a client, with facts from its documentation and source.
type library struct {
	driver.Client
	name, title                  string
	acks, idempotence, isolation string // the defaults

	hasNewGroups    bool // clients.txt has a line for KIP-848
	breaksOnAborts  bool // it fails on aborted input without a fault, which would hide the effect of a fault
	onlyGroups      bool // it cannot read without a group
	noIdempotence   bool // nor has it transactions
	noGroupMetadata bool // a transaction's offsets do not name the member (KIP-447), so it needs an id for each input partition
	noRevokeCommit  bool // a rebalance listener cannot commit the consumer's position and wait for that
	noAutoCommit    bool // it cannot commit automatically after a record is processed
	unordered       bool // concurrent sends are independent calls, which have no order
}

var libraries = []library{
	{name: "java", title: "Java", acks: "all", idempotence: "on", isolation: "read_uncommitted"},
	{name: "confluent-kafka", title: "confluent-kafka", acks: "all", idempotence: "off", isolation: "read_committed"},
	{name: "aiokafka", title: "aiokafka", acks: "1", idempotence: "off", isolation: "read_uncommitted", noGroupMetadata: true},
	{name: "kafka-python", title: "kafka-python", acks: "all", idempotence: "on", isolation: "read_uncommitted"},
	{name: "kafkajs", title: "KafkaJS", acks: "all", idempotence: "off", isolation: "read_committed",
		onlyGroups: true, noGroupMetadata: true, noRevokeCommit: true, unordered: true, breaksOnAborts: true},
	{name: "franz-go", title: "franz-go", acks: "all", idempotence: "on", isolation: "read_uncommitted"},
	{name: "sarama", title: "Sarama", acks: "1", idempotence: "off", isolation: "read_uncommitted"},
	{name: "kafka-go", title: "kafka-go", acks: "0 (`NewWriter`: all)", idempotence: "–", isolation: "read_uncommitted",
		noIdempotence: true, noRevokeCommit: true, noAutoCommit: true, breaksOnAborts: true},
}

// readLibraries returns the libraries, each with its first line of clients.txt in dir.
func readLibraries(dir string) ([]library, error) {
	clients, err := driver.ReadClients(dir)
	if err != nil {
		return nil, err
	}
	all := slices.Clone(libraries)
	for _, c := range slices.Backward(clients) {
		i := slices.IndexFunc(all, func(l library) bool { return l.name == c.Name })
		if i < 0 {
			continue // it has no results yet
		}
		if c.NewGroups {
			all[i].hasNewGroups = true
		} else {
			all[i].Client = c
		}
	}
	return slices.DeleteFunc(all, func(l library) bool { return l.Command == nil }), nil
}

// installVersion installs NAME@VERSION beside the pinned version, and returns that library.
func installVersion(ctx context.Context, pinned []library, wanted string) (l library, err error) {
	name, version, _ := strings.Cut(wanted, "@")
	var names []string
	for _, l := range pinned {
		if l.name == name && version != "" {
			l.Client, err = l.InVersion(ctx, strings.TrimPrefix(version, "v"))
			return l, err
		}
		names = append(names, l.name)
	}
	return l, fmt.Errorf("-library must be NAME@VERSION, with one of these names: %s", strings.Join(names, ", "))
}
