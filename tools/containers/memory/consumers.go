package main

import (
	"context"
	"encoding/binary"
	"errors"
	"fmt"
	"net"
	"slices"
	"sync"
	"time"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/kmsg"
)

var (
	// backlog is what consumers catch up with.
	backlog = megabytes(2)
	// smallRequests makes a producer send one batch in each request, for workloads that are about consumers.
	smallRequests = kgo.BrokerMaxWriteBytes(1 << 20)
)

// serveBacklog starts a single broker, and writes the backlog.
func (t *trial) serveBacklog(ctx context.Context) error {
	if _, err := t.serve(ctx); err != nil {
		return err
	}
	return t.fill(ctx, backlog, smallRequests)
}

func manyConsumers(ctx context.Context, t *trial, count int) (string, error) {
	if err := t.serveBacklog(ctx); err != nil {
		return "", err
	}
	return t.catchUp(ctx, backlog, count)
}

// catchUp starts count consumers with default settings at once. Each must read all records of l.
func (t *trial) catchUp(ctx context.Context, l layout, count int) (string, error) {
	err := together(count, func(int) error { return t.consume(ctx, newTally(l, true)) })
	if count == 1 {
		return fmt.Sprintf("a consumer read %d records", l.records()), err
	}
	return fmt.Sprintf("%d consumers read %d records each", count, l.records()), err
}

// consume reads the topic from its start with a new client, until c is done.
func (t *trial) consume(ctx context.Context, c checker, options ...kgo.Opt) error {
	client, err := t.client(append(options, kgo.ConsumeTopics(topic), kgo.WithContext(ctx))...)
	if err != nil {
		return err
	}
	defer client.Close()
	return read(ctx, client, c)
}

// together runs count consumers concurrently. If any fail, it returns their number and the first error.
func together(count int, consume func(i int) error) error {
	errs := make([]error, count)
	var running sync.WaitGroup
	for i := range count {
		running.Go(func() { errs[i] = consume(i) })
	}
	running.Wait()
	if errs = slices.DeleteFunc(errs, func(err error) bool { return err == nil }); len(errs) > 0 {
		return fmt.Errorf("%d of %d consumers failed, the first %w", len(errs), count, errs[0])
	}
	return nil
}

// shareConsumers lets many share groups catch up, each with one member. The default of 500 records for a fetch would keep a
// response at one batch, so the members ask for all records.
func shareConsumers(ctx context.Context, t *trial) (string, error) {
	if err := t.serveBacklog(ctx); err != nil {
		return "", err
	}
	group := func(i int) string { return fmt.Sprintf("workers-%d", i) }
	for i := range t.consumers() {
		if err := t.setConfig(ctx, kmsg.ConfigResourceTypeGroupConfig, group(i), "share.auto.offset.reset", "earliest"); err != nil {
			return "", err
		}
	}
	err := together(t.consumers(), func(i int) error {
		return t.consume(ctx, newTally(backlog, false), kgo.ShareGroup(group(i)), kgo.ShareMaxRecords(int32(backlog.records())))
	})
	return fmt.Sprintf("%d share groups read %d records each", t.consumers(), backlog.records()), err
}

func (t *trial) setConfig(ctx context.Context, kind kmsg.ConfigResourceType, resource, name, value string) error {
	client, err := t.client()
	if err != nil {
		return err
	}
	defer client.Close()
	request := kmsg.NewPtrIncrementalAlterConfigsRequest()
	request.Resources = []kmsg.IncrementalAlterConfigsRequestResource{{
		ResourceType: kind, ResourceName: resource,
		Configs: []kmsg.IncrementalAlterConfigsRequestResourceConfig{{Name: name, Value: &value}},
	}}
	response, err := request.RequestWith(ctx, client)
	if err != nil {
		return err
	}
	if len(response.Resources) != 1 {
		return fmt.Errorf("set %s: the response has %d results", name, len(response.Resources))
	}
	return kerr.ErrorForCode(response.Resources[0].ErrorCode)
}

// unreadResponses lets ten consumers catch up, after many others have sent fetches whose responses they never read.
func unreadResponses(ctx context.Context, t *trial) (string, error) {
	if err := t.serveBacklog(ctx); err != nil {
		return "", err
	}
	request := backlogFetch()
	if err := expectRecords(t.brokers[0], request); err != nil {
		return "", err
	}
	for range t.consumers() {
		// However small the responses are, this many exceed the buffers of the sockets.
		conn, err := send(t.brokers[0], slices.Repeat(request, 32))
		if err != nil {
			return "", err
		}
		defer conn.Close()
	}
	time.Sleep(time.Second) // gives these fetches the first claim to the memory
	result, err := t.catchUp(ctx, backlog, 10)
	return fmt.Sprintf("%s, beside %d that read nothing", result, t.consumers()), err
}

// backlogFetch returns an encoded Fetch for all partitions, with the default sizes of Java, librdkafka and franz-go. It begins at
// offset 1, because the topic's first record has a small batch of its own.
func backlogFetch() []byte {
	request := kmsg.NewPtrFetchRequest()
	request.Version, request.MaxWaitMillis, request.MinBytes, request.MaxBytes = 11, 500, 1, 50<<20
	request.Topics = []kmsg.FetchRequestTopic{{Topic: topic}}
	for i := range backlog.partitions {
		partition := kmsg.NewFetchRequestTopicPartition()
		partition.Partition, partition.FetchOffset, partition.PartitionMaxBytes = int32(i), 1, 1<<20
		request.Topics[0].Partitions = append(request.Topics[0].Partitions, partition)
	}
	return kmsg.NewRequestFormatter(kmsg.FormatterClientID("unread")).AppendRequest(nil, request, 1)
}

// expectRecords returns an error unless the response to request is so large that it must contain records.
func expectRecords(address string, request []byte) error {
	conn, err := send(address, request)
	if err != nil {
		return err
	}
	defer conn.Close()
	var size int32
	if err := binary.Read(conn, binary.BigEndian, &size); err != nil {
		return err
	}
	if size < 100_000 {
		return fmt.Errorf("the response to a Fetch has only %d bytes", size)
	}
	return nil
}

// send writes requests to a new connection, and returns it.
func send(address string, requests []byte) (net.Conn, error) {
	conn, err := net.DialTimeout("tcp", address, *timeout)
	if err != nil {
		return nil, err
	}
	if err = conn.SetDeadline(time.Now().Add(*timeout)); err == nil {
		_, err = conn.Write(requests)
	}
	if err != nil {
		return nil, errors.Join(err, conn.Close())
	}
	return conn, nil
}
