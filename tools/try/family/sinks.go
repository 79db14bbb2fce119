package main

import (
	"bufio"
	"bytes"
	"cmp"
	"context"
	"crypto/sha256"
	"fmt"
	"net"
	"net/http"
	"os"
	"slices"

	"github.com/twmb/franz-go/pkg/kgo"
)

// The variables in which the consumer finds its services.
const databaseVariable, callsVariable = "DATABASE", "PAYMENTS_URL"

// A sink stores one result for the records.
type sink func(ctx context.Context, records []*kgo.Record) error

// newSink returns a sink for one worker. Sinks share no connection, except in a transaction.
func (p *consumer) newSink() (_ sink, err error) {
	switch p.combination["result"] {
	case "database":
		return p.insert, nil
	case "calls":
		return p.call, nil
	}
	if p.has(rawVariants...) {
		raw, err := newRawProducer(p.combination)
		return raw.send, err
	}
	if p.has(auditVariants...) {
		return p.storeWithAudit, nil
	}
	client := p.client
	if p.is("pace", "workers") && p.session == nil {
		client, err = kgo.NewClient(p.settings()...)
	}
	return func(ctx context.Context, records []*kgo.Record) error {
		result := &kgo.Record{Topic: resultTopic, Value: p.body(records)}
		if p.is("records", "one") {
			result.Key = records[0].Key
		}
		return client.ProduceSync(ctx, result).FirstErr()
	}, err
}

// body returns the value of the only record, or with records=many an array.
func (p *consumer) body(records []*kgo.Record) []byte {
	if p.is("records", "one") {
		return records[0].Value
	}
	return array(records)
}

func array(records []*kgo.Record) []byte {
	var values [][]byte
	for _, r := range records {
		values = append(values, r.Value)
	}
	return fmt.Appendf(nil, "[%s]", bytes.Join(values, []byte(",")))
}

func (p *consumer) call(ctx context.Context, records []*kgo.Record) error {
	body := p.body(records)
	request, err := http.NewRequestWithContext(ctx, http.MethodPost, os.Getenv(callsVariable)+"/charges", bytes.NewReader(body))
	if err != nil {
		return err
	}
	request.Close = true // on a reused connection, Go would retry by itself
	if p.has("key-of-process") {
		body = fmt.Append(slices.Clone(body), os.Getpid())
	}
	if p.is("dedup", "yes") {
		request.Header.Set("Idempotency-Key", fmt.Sprintf("%x", sha256.Sum256(body)))
	}
	response, err := http.DefaultClient.Do(request)
	if err != nil {
		return err
	}
	defer response.Body.Close()
	if response.StatusCode != http.StatusOK {
		return fmt.Errorf("the service responded with %s", response.Status)
	}
	return nil
}

func (p *consumer) insert(ctx context.Context, records []*kgo.Record) error {
	conn, err := new(net.Dialer).DialContext(ctx, "tcp", os.Getenv(databaseVariable))
	if err != nil {
		return err
	}
	defer conn.Close()
	command := cmp.Or(updates[p.combination["variant"]].command, "INSERT")
	if p.has("upsert") {
		command = "UPDATE"
	}
	if _, err := fmt.Fprintf(conn, "%s %t %s\n", command, p.is("dedup", "yes"), array(records)); err != nil {
		return err
	}
	response, err := bufio.NewReader(conn).ReadString('\n')
	if err == nil && response != "OK\n" {
		err = fmt.Errorf("the database responded with %q", response)
	}
	return err
}
