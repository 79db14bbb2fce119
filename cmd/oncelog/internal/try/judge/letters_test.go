package judge

import (
	"testing"

	"github.com/twmb/franz-go/pkg/kgo"
)

func TestWhichDeadLettersKeepARecord(t *testing.T) {
	order := &kgo.Record{Topic: "orders", Partition: 1, Offset: 7, Key: []byte("order-1"), Value: []byte("v")}
	letter := func(group, offset, value string) DeadLetter {
		r := &kgo.Record{Topic: "dlq", Key: order.Key, Value: []byte(value)}
		for name, text := range map[string]string{"topic": "orders", "partition": "1", "offset": offset, "group": group} {
			r.Headers = append(r.Headers, kgo.RecordHeader{Key: "__dlq.errors." + name, Value: []byte(text)})
		}
		return letterOf(r, []*kgo.Record{order})
	}
	copied := letter("g", "7", "v")
	for name, c := range map[string]struct {
		letters        []DeadLetter
		readers, usual []string
		want           int
	}{
		"a copy":                    {[]DeadLetter{copied}, []string{"g"}, nil, 1},
		"written twice":             {[]DeadLetter{copied, copied}, []string{"g"}, nil, 1},
		"accepted too early":        {nil, []string{"g"}, nil, 0},
		"no value":                  {[]DeadLetter{letter("g", "7", "")}, []string{"g"}, nil, 0},
		"another offset":            {[]DeadLetter{letter("g", "8", "v")}, []string{"g"}, nil, 0},
		"another group":             {[]DeadLetter{letter("h", "7", "v")}, []string{"g"}, nil, 0},
		"only one of two groups":    {[]DeadLetter{copied}, []string{"g", "h"}, nil, 0},
		"a consumer reads it too":   {[]DeadLetter{copied}, []string{"g", ""}, nil, 0},
		"also without any failure":  {[]DeadLetter{copied}, []string{"g"}, []string{"order-1"}, 0},
		"the program never read it": {[]DeadLetter{copied}, nil, nil, 0},
	} {
		if got := countKept(c.letters, []*kgo.Record{order}, map[string][]string{"orders": c.readers}, c.usual); got != c.want {
			t.Errorf("%s: %d records are kept, want %d", name, got, c.want)
		}
	}
}
