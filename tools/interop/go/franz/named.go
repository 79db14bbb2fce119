package main

import (
	"fmt"
	"strconv"
	"time"

	"github.com/oncelog/oncelog/tools/interop/go/driven"
	"github.com/twmb/franz-go/pkg/kgo"
)

// newClient returns a client with opts, followed by the options with these names and arguments.
func newClient(bootstrap string, opts []kgo.Opt, named driven.Options) (*kgo.Client, error) {
	for name, argument := range named.Values() {
		opt := fixedOptions[name+"("+argument+")"]
		if n, err := strconv.Atoi(argument); err == nil {
			opt = numericOptions(n)[name]
		}
		if opt == nil {
			return nil, fmt.Errorf("the adapter does not have the option %s(%s)", name, argument)
		}
		opts = append(opts, opt)
	}
	return kgo.NewClient(options(bootstrap, opts...)...)
}

var fixedOptions = map[string]kgo.Opt{
	"kgo.DisableIdempotentWrite()":                      kgo.DisableIdempotentWrite(),
	"kgo.RequiredAcks(kgo.NoAck())":                     kgo.RequiredAcks(kgo.NoAck()),
	"kgo.RequiredAcks(kgo.LeaderAck())":                 kgo.RequiredAcks(kgo.LeaderAck()),
	"kgo.RequiredAcks(kgo.AllISRAcks())":                kgo.RequiredAcks(kgo.AllISRAcks()),
	"kgo.ConsumeStartOffset(kgo.NewOffset().AtEnd())":   kgo.ConsumeStartOffset(kgo.NewOffset().AtEnd()),
	"kgo.ConsumeResetOffset(kgo.NewOffset().AtStart())": kgo.ConsumeResetOffset(kgo.NewOffset().AtStart()),
	"kgo.FetchIsolationLevel(kgo.ReadCommitted())":      kgo.FetchIsolationLevel(kgo.ReadCommitted()),
}

func numericOptions(n int) map[string]kgo.Opt {
	return map[string]kgo.Opt{
		"kgo.MaxProduceRequestsInflightPerBroker": kgo.MaxProduceRequestsInflightPerBroker(n),
		"kgo.ProducerBatchMaxBytes":               kgo.ProducerBatchMaxBytes(int32(n)),
		"kgo.ProducerLinger":                      kgo.ProducerLinger(time.Duration(n)),
		"kgo.TransactionTimeout":                  kgo.TransactionTimeout(time.Duration(n)),
	}
}
