package main

// This file has the consumers that write to two topics in one Produce request, of which the broker may reject only one.

import (
	"context"
	"errors"
	"slices"
	"sync"

	"github.com/twmb/franz-go/pkg/kgo"
)

const auditTopic = "audit"

var (
	// With these variants, each result also goes to auditTopic, and a retry writes both again. The second one ignores the
	// errors of auditTopic.
	auditVariants = []string{"audit", "unchecked-audit"}
	// With these, a dead letter is sent together with the next result. The second one ignores the errors of deadTopic.
	letterVariants = []string{"letter", "unchecked-letter"}
)

// twoTopicWriters lists each correct consumer, followed by the faulty ones that differ from it in one respect.
var twoTopicWriters = []string{
	transactional + "+audit",
	transactional + "+unchecked-audit",

	"one,after,retry,topic,no,one,text,finish,safe+audit",
	"one,after,retry,topic,no,one,text,finish,safe+unchecked-audit",
	"one,after,give-up,topic,no,one,text,finish,safe+audit",
	"one,before,retry,topic,no,one,text,finish,safe+audit",

	"size,after,dead-letter,topic,no,one,text,finish,safe+letter",
	"size,after,dead-letter,topic,no,one,text,finish,safe+unchecked-letter",
}

func (c combination) writesTwoTopics() bool {
	return c.has(auditVariants...) || c.has(letterVariants...)
}

// outputs returns the number of outputs that get a verdict.
func (c combination) outputs() int {
	if c.has(auditVariants...) {
		return 2
	}
	return 1
}

func copyTo(topic string, r *kgo.Record) *kgo.Record {
	return &kgo.Record{Topic: topic, Key: r.Key, Value: r.Value}
}

// sendTogether writes records of different topics in one flush, and returns the error of each topic.
func (p *consumer) sendTogether(ctx context.Context, records ...*kgo.Record) (map[string]error, error) {
	failures := map[string]error{}
	var pending sync.WaitGroup
	for _, r := range records {
		pending.Add(1)
		p.client.Produce(ctx, r, func(r *kgo.Record, err error) { // the client calls one promise at a time
			failures[r.Topic] = err
			pending.Done()
		})
	}
	err := p.client.Flush(ctx)
	pending.Wait()
	return failures, err
}

// storeWithAudit is a sink for single records.
func (p *consumer) storeWithAudit(ctx context.Context, records []*kgo.Record) error {
	failures, err := p.sendTogether(ctx, copyTo(resultTopic, records[0]), copyTo(auditTopic, records[0]))
	if p.has("unchecked-audit") {
		delete(failures, auditTopic)
	}
	return errors.Join(err, failures[resultTopic], failures[auditTopic])
}

// processWithLetters writes a result or else a dead letter for each record of batch, and then commits it.
func (p *consumer) processWithLetters(ctx context.Context, batch []*kgo.Record) error {
	var letter []*kgo.Record // of the previous record, if that has failed
	for i := 0; i < len(batch) || len(letter) > 0; i++ {
		next := slices.Clone(letter)
		if i < len(batch) {
			next = append(next, copyTo(resultTopic, batch[i]))
		}
		failures, err := p.sendTogether(ctx, next...)
		if p.has("unchecked-letter") {
			delete(failures, deadTopic)
		}
		if err := errors.Join(err, failures[deadTopic]); err != nil {
			return err
		}
		if letter = nil; failures[resultTopic] != nil {
			letter = append(letter, copyTo(deadTopic, batch[i]))
		}
	}
	return p.client.CommitRecords(ctx, batch...)
}
