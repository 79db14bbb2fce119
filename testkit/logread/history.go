package logread

import (
	"context"
	"errors"
	"fmt"
	"math"
	"sync"

	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/oncelog/oncelog/internal/fetching"
)

var errNoHistory = errors.New("only oncelog keeps one")

// FetchHistories returns the history of each topic, merged from all brokers. If a broker does not return its part, the
// field Missing of each history has the reason. It fails if no broker does.
func FetchHistories(ctx context.Context, client *kgo.Client, topics ...string) (map[string]*fetching.TopicHistory, error) {
	reports, failures, err := requestHistories(ctx, client, topics)
	if err != nil {
		return nil, fmt.Errorf("the broker returned no history of fetches: %w", err)
	}
	missing := fetching.TopicHistory{}
	for _, report := range reports {
		for _, node := range report.Brokers {
			if _, responded := reports[node]; !responded {
				missing = fetching.TopicHistory{Missing: fmt.Sprintf("broker %d did not return its history", node), Since: math.MaxInt64}
				if failures[node] != nil {
					missing.Missing += fmt.Sprintf(" (%v)", failures[node])
				}
			}
		}
	}
	histories := map[string]*fetching.TopicHistory{}
	for _, topic := range topics {
		histories[topic] = new(missing)
		for node, report := range reports {
			part, known := report.Topics[topic]
			if !known {
				part = fetching.TopicHistory{Missing: fmt.Sprintf("broker %d returned no history of %s", node, topic), Since: math.MaxInt64}
			}
			histories[topic].Merge(part)
		}
	}
	return histories, nil
}

// requestHistories queries all running brokers concurrently, and returns their reports and errors by node id.
func requestHistories(ctx context.Context, client *kgo.Client, topics []string) (map[int32]fetching.HistoryReport, map[int32]error, error) {
	request := kmsg.NewPtrMetadataRequest()
	request.Topics = []kmsg.MetadataRequestTopic{}
	metadata, err := request.RequestWith(ctx, client)
	if err != nil {
		return nil, nil, err
	}
	reports, failures := map[int32]fetching.HistoryReport{}, map[int32]error{}
	last := errors.New("no broker is running")
	var mu sync.Mutex // guards reports, failures and last
	var requests sync.WaitGroup
	for _, b := range metadata.Brokers {
		requests.Go(func() {
			report, err := requestHistory(ctx, client.Broker(int(b.NodeID)), topics)
			mu.Lock()
			defer mu.Unlock()
			if err != nil {
				failures[b.NodeID], last = err, err
			} else {
				reports[report.Node] = report
			}
		})
	}
	requests.Wait()
	if len(reports) == 0 {
		return nil, nil, last
	}
	return reports, failures, nil
}

func requestHistory(ctx context.Context, broker *kgo.Broker, topics []string) (fetching.HistoryReport, error) {
	request := kmsg.NewPtrDescribeProducersRequest()
	for _, topic := range topics {
		request.Topics = append(request.Topics, kmsg.DescribeProducersRequestTopic{Topic: topic})
	}
	fetching.Ask(&request.UnknownTags)
	response, err := request.RequestWith(ctx, broker)
	if err != nil {
		return fetching.HistoryReport{}, err
	}
	report, ok := fetching.Response[fetching.HistoryReport](&response.UnknownTags)
	switch {
	case !ok:
		return report, errNoHistory
	case report.Error != "":
		return report, errors.New(report.Error)
	}
	return report, nil
}
