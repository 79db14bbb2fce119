package pages

import (
	"testing"

	"github.com/twmb/franz-go/pkg/kgo"
)

func TestTheTableFollowsAPartitionThatReturnsAndATopicThatGoes(t *testing.T) {
	t.Parallel()
	dir := t.TempDir()
	b := start(t, "dev", "--port", "0", "--console-port", "0", "--log-dirs", dir, "--brokers", "3", "--faults")
	printed(t, b, "topic", "create", topic, "-p", "3", "-r", "1")
	records := numbered(9)
	for i, r := range records {
		r.Partition = int32(i % 3)
	}
	client := producer(t, b, "shop")
	if err := client.ProduceSync(t.Context(), records...).FirstErr(); err != nil {
		t.Fatal(err)
	}
	const inOrder = rowNames + `.join(' ').replaceAll('orders:', '').endsWith('2@2 1@2 0@2 2@1 1@1 0@1 2@0 1@0 0@0')`
	const well = `!document.querySelector('#result li') && document.querySelector('#live .on-air')`

	printed(t, b, "cluster", "kill", "2", "--dir", dir)
	tb := open(t, browse(t), b.HTTP+"/#view=records&topic=orders", looks[2])
	tb.untilText(t, "#result", "cannot read orders-")
	tb.untilText(t, "#live", "New records may be missing")
	printed(t, b, "cluster", "restart", "2", "--dir", dir)
	tb.until(t, patience, "all records in order, without a warning", inOrder+" && "+well)

	printed(t, b, "cluster", "kill", "2", "--dir", dir)
	tb.untilText(t, "#result", "cannot read orders-")
	printed(t, b, "cluster", "restart", "2", "--dir", dir)
	tb.until(t, patience, "the end of the warning", well)
	tb.produce(t, client, kgo.StringRecord("new"))
	tb.untilRows(t, "orders:0@3", 10)

	printed(t, b, "topic", "delete", topic)
	tb.untilText(t, "#live", "The topic was deleted")
	tb.until(t, patience, "nothing else about the topic", `!/has no records|3 partitions/.test(document.querySelector('#middle').innerText)`)
	printed(t, b, "topic", "create", topic, "-p", "1")
	tb.untilText(t, "#pager", "This topic has no records")
}
