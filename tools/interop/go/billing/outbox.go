package main

import (
	"context"
	"encoding/json"
	"fmt"
	"log"
	"os"
	"path/filepath"
	"strings"
	"time"

	"github.com/segmentio/kafka-go"
)

const relayPeriod = 3 * time.Second // kafka-go's writer then lingers for 1 s

// The outbox has one file for each order, in the working directory. Its suffix is the row's state.
const unsent, sent = ".unsent", ".sent"

// runOutbox stores a result for each order with kafka-go, and commits the order. A relay sends the
// results later. The faulty form's relay marks a row before it sends it.
func runOutbox(ctx context.Context, brokers []string, faulty bool) error {
	reader := kafka.NewReader(kafka.ReaderConfig{Brokers: brokers, GroupID: group, Topic: input})
	writer := &kafka.Writer{Addr: kafka.TCP(brokers...), RequiredAcks: kafka.RequireAll}
	go func() {
		for range time.Tick(relayPeriod) {
			if err := relay(ctx, writer, faulty); err != nil {
				log.Print("cannot relay: ", err)
			}
		}
	}()
	for {
		order, err := reader.FetchMessage(ctx)
		if err != nil {
			return err
		}
		if err := store(bill(order.Key, order.Value)); err != nil {
			return err
		}
		if err := reader.CommitMessages(ctx, order); err != nil {
			log.Print("cannot commit, so the order comes again: ", err)
		}
	}
}

// store adds a row to the outbox, unless it has one with that key.
func store(r result) error {
	row := fmt.Sprintf("%x", r.Key)
	if exists(row+unsent) || exists(row+sent) { // in this order, because the relay renames the file
		return nil
	}
	content, err := json.Marshal(r)
	if err != nil {
		return err
	}
	if err := os.WriteFile(row, content, 0o644); err != nil {
		return err
	}
	return os.Rename(row, row+unsent)
}

func exists(name string) bool {
	_, err := os.Stat(name)
	return err == nil
}

// relay sends the unsent rows in one batch, and marks them.
func relay(ctx context.Context, writer *kafka.Writer, marksFirst bool) error {
	rows, err := filepath.Glob("*" + unsent)
	if err != nil {
		return err
	}
	messages, err := load(rows)
	if err != nil {
		return err
	}
	if marksFirst {
		if err := mark(rows); err != nil {
			return err
		}
		return writer.WriteMessages(ctx, messages...)
	}
	if err := writer.WriteMessages(ctx, messages...); err != nil {
		return err
	}
	return mark(rows)
}

func load(rows []string) ([]kafka.Message, error) {
	var messages []kafka.Message
	for _, row := range rows {
		content, err := os.ReadFile(row)
		if err != nil {
			return nil, err
		}
		var r result
		if err := json.Unmarshal(content, &r); err != nil {
			return nil, err
		}
		messages = append(messages, kafka.Message{Topic: r.Topic, Key: r.Key, Value: r.Value})
	}
	return messages, nil
}

func mark(rows []string) error {
	for _, row := range rows {
		if err := os.Rename(row, strings.TrimSuffix(row, unsent)+sent); err != nil {
			return err
		}
	}
	return nil
}
