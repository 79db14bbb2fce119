package main

import (
	"encoding/binary"
	"io"
	"maps"
	"net"
	"os"
	"regexp"
	"slices"
	"strings"
	"sync"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kbin"
	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"
)

// A fake is a broker that stores offsets, with the faults that its fields select.
type fake struct {
	anyPartition, anySize, storesZero, omitsResult, silent, crashes bool
}

func (f fake) start(t *testing.T) *broker {
	listener, err := net.Listen("tcp", "127.0.0.1:0")
	if err != nil {
		t.Fatal(err)
	}
	var running sync.WaitGroup
	t.Cleanup(func() { listener.Close(); running.Wait() })
	running.Go(func() {
		for {
			c, err := listener.Accept()
			if err != nil {
				return
			}
			if f.crashes {
				c.Close()
				continue
			}
			running.Go(func() { f.serve(c) })
		}
	})
	b := &broker{address: listener.Addr().String(), timeout: time.Minute, records: topic{name: "records"}}
	if f.silent {
		b.timeout = 10 * time.Millisecond
	}
	return b
}

func (f fake) serve(c net.Conn) {
	defer c.Close()
	stored := int64(-1)
	for {
		var size uint32
		if binary.Read(c, binary.BigEndian, &size) != nil {
			return
		}
		r := kbin.Reader{Src: make([]byte, size)}
		if _, err := io.ReadFull(c, r.Src); err != nil {
			return
		}
		request := kmsg.RequestForKey(r.Int16())
		request.SetVersion(r.Int16())
		frame := kbin.AppendInt32(nil, r.Int32())
		r.NullableString()
		if request.IsFlexible() {
			kmsg.SkipTags(&r)
			frame = append(frame, 0)
		}
		if request.ReadFrom(r.Src) != nil {
			return
		}
		response := request.ResponseKind()
		switch response := response.(type) {
		case *kmsg.OffsetCommitResponse:
			f.commit(request.(*kmsg.OffsetCommitRequest), response, size, &stored)
		case *kmsg.OffsetFetchResponse:
			response.Topics = []kmsg.OffsetFetchResponseTopic{{Partitions: []kmsg.OffsetFetchResponseTopicPartition{{Offset: stored}}}}
		}
		if !f.silent {
			c.Write(kbin.AppendBytes(nil, response.AppendTo(frame)))
		}
	}
}

func (f fake) commit(request *kmsg.OffsetCommitRequest, response *kmsg.OffsetCommitResponse, size uint32, stored *int64) {
	if f.omitsResult {
		*stored = 2
		return
	}
	var result kmsg.OffsetCommitResponseTopicPartition
	switch {
	case len(request.Topics[0].Partitions) == 0:
	case size > 1<<20 && !f.anySize:
		result.ErrorCode = kerr.UnknownServerError.Code
	case request.Topics[0].Partitions[0].Partition < 0 && !f.anyPartition:
		result.ErrorCode = kerr.UnknownTopicOrPartition.Code
	case f.storesZero:
		*stored = 0
	default:
		*stored = request.Topics[0].Partitions[0].Offset
	}
	response.Topics = []kmsg.OffsetCommitResponseTopic{{Partitions: []kmsg.OffsetCommitResponseTopicPartition{result}}}
}

var commitTemplate = template{key: kmsg.OffsetCommit, repeat: "Topics.Partitions", read: readOffsets, build: func(s *session) kmsg.Request {
	return s.offsetCommit(member{epoch: -1}, strings.Repeat("m", 1000))
}}

func TestVerdicts(t *testing.T) {
	const (
		partition = "Partitions.Partition ="
		lenient   = "OffsetCommit v8 Topics.Partitions.Partition = -1 -2 min previous | UNKNOWN_TOPIC_OR_PARTITION | ok"
	)
	for _, test := range []struct {
		name           string
		kafka, oncelog fake
		only, known    string
		want           string // a part of the output of a failed run; empty if the run must pass
	}{
		{name: "equal brokers", only: "Partitions|request"},
		{name: "a missing range check", oncelog: fake{anyPartition: true}, only: partition, want: "new:  " + lenient},
		{name: "a missing limit", oncelog: fake{anySize: true}, only: "Partitions =", want: "1.1MB-equal | UNKNOWN_SERVER_ERROR | ok"},
		{name: "another offset is stored", oncelog: fake{storesZero: true}, only: "request", want: "Offset=2 | ok OffsetFetch.Offset=0"},
		{name: "a missing result", oncelog: fake{omitsResult: true}, only: "request", want: "| ok Partition=absent successes=0"},
		{name: "no response of either", kafka: fake{silent: true}, oncelog: fake{silent: true}, only: "request", want: "| FAILED: "},
		{name: "both have crashed", kafka: fake{crashes: true}, oncelog: fake{crashes: true}, only: partition, want: "| FAILED: "},
		{name: "a known difference", oncelog: fake{anyPartition: true}, only: partition, known: lenient},
		{name: "a known difference is gone", only: partition, known: lenient, want: "gone: " + lenient},
		{
			name: "an entry covers no other edge", oncelog: fake{anyPartition: true}, only: partition,
			known: strings.Replace(lenient, " min", "", 1), want: "new:  OffsetCommit v8 Topics.Partitions.Partition = min |",
		},
		{
			name: "an entry covers no other result", oncelog: fake{anyPartition: true}, only: partition,
			known: strings.Replace(lenient, "| ok", "| INVALID_REQUEST", 1), want: "new:  " + lenient,
		},
		{name: "no probe is selected", only: "nothing", want: "0 probes"},
	} {
		t.Run(test.name, func(t *testing.T) {
			known, err := parseKnown("# A reason.\n" + test.known)
			if err != nil {
				t.Fatal(err)
			}
			var out strings.Builder
			c := &comparison{kafka: test.kafka.start(t), oncelog: test.oncelog.start(t), known: known, out: &out}
			c.only = regexp.MustCompile(test.only)
			probes := c.selected(probesOf(&commitTemplate, &session{broker: c.kafka, name: "name", version: 8}))
			err = c.judge(len(probes), c.run(probes))
			if (err != nil) != (test.want != "") || !strings.Contains(out.String(), test.want) {
				t.Errorf("got the error %v and this output, want %q:\n%s", err, test.want, &out)
			}
		})
	}
}

func TestOnlyTheFieldsOfAVersionAreVaried(t *testing.T) {
	for version, want := range map[int16]string{2: "RetentionTimeMillis", 10: "Topics.TopicID"} {
		var got []string
		for _, p := range probesOf(&commitTemplate, &session{broker: &broker{}, name: "name", version: version}) {
			if p.path == "RetentionTimeMillis" || p.path == "Topics.TopicID" {
				got = append(got, p.path)
			}
		}
		if got = slices.Compact(got); !slices.Equal(got, []string{want}) {
			t.Errorf("version %d: got %v, want %s", version, got, want)
		}
	}
}

func TestBadEntriesAreRefused(t *testing.T) {
	const entry = "Fetch v4 MaxBytes = min | ok | closed\n"
	for text, want := range map[string]string{
		entry:                                    "no reason",
		"# A reason.\n\n" + entry:                "no reason",
		"# A reason.\n" + entry + entry:          "twice",
		"# A reason.\nFetch v4 MaxBytes | ok | ": "the form",
		"# A reason.\nFetch v4 MaxBytes = min | ok | FAILED: no response": "missing response",
	} {
		if _, err := parseKnown(text); err == nil || !strings.Contains(err.Error(), want) {
			t.Errorf("%q: got %v, want %q", text, err, want)
		}
	}
}

func TestKnownDifferencesSurviveFormatting(t *testing.T) {
	text, err := os.ReadFile("known.txt")
	if err != nil {
		t.Fatal(err)
	}
	known, err := parseKnown(string(text))
	if err != nil {
		t.Fatal(err)
	}
	again, err := parseKnown("# A reason.\n" + strings.Join(formatDifferences(known), "\n"))
	if err != nil || !maps.Equal(again, known) {
		t.Errorf("got %d entries and the error %v, want the same %d", len(again), err, len(known))
	}
}
