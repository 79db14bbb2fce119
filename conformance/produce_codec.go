package conformance

import (
	"fmt"
	"maps"
	"slices"
	"strings"

	"github.com/twmb/franz-go/pkg/kgo"
)

var produceCodecCases = []Case{{
	ID:          "produce/codec/1",
	Title:       "Produce v6 or older returns UNSUPPORTED_COMPRESSION_TYPE for a zstd batch",
	Requirement: "KIP-110; ProduceRequest.validateRecords",
	Run: func(t *T) {
		log := t.oneLog()
		b := plain("a")
		b.edit = func(raw []byte) { raw[atAttributes+1] |= 4 }
		t.code("zstd at Produce 6", t.produce(log, call{version: at(6)}, b).ErrorCode, codeUnsupportedCompression)
		t.equal("high watermark", t.highWatermark(log), 0)
	},
}, {
	ID:          "produce/codec/2",
	Title:       "records of every codec are stored and read back",
	Requirement: "KIP-110; compression.type=producer keeps the codec",
	Run: func(t *T) {
		codecs := map[string]kgo.CompressionCodec{
			"none": kgo.NoCompression(), "gzip": kgo.GzipCompression(), "snappy": kgo.SnappyCompression(),
			"lz4": kgo.Lz4Compression(), "zstd": kgo.ZstdCompression(),
		}
		value := strings.Repeat("value ", 200)
		for _, name := range slices.Sorted(maps.Keys(codecs)) {
			codec := codecs[name]
			tp := t.newTopic(1)
			producer := t.client(kgo.ProducerBatchCompression(codec), kgo.DefaultProduceTopic(tp.name))
			for range 3 {
				t.must("produce "+name, "no error", producer.ProduceSync(t.ctx, kgo.StringRecord(value)).FirstErr())
			}
			good := 0
			for _, r := range t.consume(3, kgo.ConsumeTopics(tp.name), kgo.ConsumeResetOffset(kgo.NewOffset().AtStart())) {
				if string(r.Value) == value {
					good++
				}
			}
			t.equal("records as sent, "+name, good, 3)
		}
	},
}, {
	ID:          "produce/codec/3",
	Title:       "a batch is recompressed with the topic's compression.type, and keeps its producer id, epoch and sequence",
	Requirement: "compression.type, KIP-390; LogValidator, KIP-98",
	Run: func(t *T) {
		for codec, name := range []string{"uncompressed", "gzip", "snappy", "lz4", "zstd"} {
			if codec == 0 {
				continue
			}
			log := t.oneLog("compression.type", name)
			p := t.idempotent()
			t.mustCode("Produce", p.send(log, 0, 2).ErrorCode, codeNone)
			t.mustCode("Produce", p.send(log, 2, 3).ErrorCode, codeNone)
			again := p.send(log, 2, 3)
			t.code("retry, "+name, again.ErrorCode, codeNone)
			t.equal("its offset", again.BaseOffset, 2)
			seen := ""
			for _, b := range t.log(log) {
				seen += fmt.Sprintf("codec %d, own producer %v, epoch %d, sequence %d; ", b.codec(), b.ProducerID == p.id, b.ProducerEpoch, b.FirstSequence)
			}
			t.equal("stored, "+name, seen, fmt.Sprintf("codec %d, own producer true, epoch 0, sequence 0; codec %d, own producer true, epoch 0, sequence 2; ", codec, codec))
		}
		log := t.oneLog("compression.type", "uncompressed")
		producer := t.client(kgo.ProducerBatchCompression(kgo.GzipCompression()), kgo.DefaultProduceTopic(log.topic.name))
		t.must("produce gzip", "no error", producer.ProduceSync(t.ctx, kgo.StringRecord("a value that gzip makes smaller, a value that gzip makes smaller")).FirstErr())
		if all := t.log(log); t.equal("batches", len(all), 1) {
			t.equal("codec where the topic is uncompressed", all[0].codec(), 0)
		}
	},
}, {
	ID:          "produce/codec/4",
	Title:       "Produce rejects a compressed batch that Kafka's Java client cannot decompress",
	Requirement: "LogValidator decompresses each batch; Lz4BlockInputStream, SnappyInputStream",
	Run: func(t *T) {
		log := t.oneLog()
		for _, p := range []packed{
			{"lz4 whose blocks may refer to earlier ones", 3, "\x04\"M\x18D@^%\x00\x00\x00\xe8\\\x00\x00\x00\x01Poncelog \b\x00\x00\x10\x00\x00\x10\x00\xd0log oncelog \x00\x00\x00\x00\x00Iy\x01\x05", codeUnknownServer},
			{"lz4 in two frames", 3, "\x04\"M\x18d@\xa7\x17\x00\x00\x80\\\x00\x00\x00\x01Poncelog oncelog o\x00\x00\x00\x00\xd0\xf7\xdcJ\x04\"M\x18d@\xa7\x18\x00\x00\x80ncelog oncelog oncelog \x00\x00\x00\x00\x00\x15K\x9bv", codeInvalidRecord},
			{"lz4 in a legacy frame", 3, "\x02!L\x18%\x00\x00\x00\xe8\\\x00\x00\x00\x01Poncelog \b\x00\x00\x10\x00\x00\x10\x00\xd0log oncelog \x00", codeUnknownServer},
			{"lz4 behind a skippable frame", 3, "P*M\x18\x03\x00\x00\x00abc\x04\"M\x18d@\xa7%\x00\x00\x00\xe8\\\x00\x00\x00\x01Poncelog \b\x00\x00\x10\x00\x00\x10\x00\xd0log oncelog \x00\x00\x00\x00\x00Iy\x01\x05", codeUnknownServer},
			{"snappy with the repeats of S2", 2, "/4\\\x00\x00\x00\x01Poncelog ^\b\x00\x11\x00\x00\x00", codeUnknownServer},
			{"gzip with a false checksum", 1, "\x1f\x8b\b\x00\x00\x00\x00\x00\x00\xff\x00/\x00\xd0\xff\\\x00\x00\x00\x01Poncelog oncelog oncelog oncelog oncelog \x00\x03\x001234/\x00\x00\x00", codeUnknownServer},
			{"gzip that is none", 1, "no gzip", codeUnknownServer},
			{"snappy that is none", 2, "no snappy", codeUnknownServer},
			{"lz4 that is none", 3, "no lz4", codeUnknownServer},
			{"zstd that is none", 4, "no zstd", codeUnknownServer},
			{"codec 5", 5, "no codec", codeUnknownServer},
			{"codec 7", 7, "no codec", codeUnknownServer},
		} {
			b := plain("")
			b.codec, b.packed = p.codec, p.bytes
			t.code(p.what, t.produce(log, call{}, b).ErrorCode, p.code)
		}
		t.equal("high watermark", t.highWatermark(log), 0)
	},
}, {
	ID:          "produce/codec/5",
	Title:       "Produce accepts unusual gzip, snappy and lz4 framing that Kafka's Java client can decompress",
	Requirement: "Lz4BlockInputStream, GZIPInputStream, SnappyInputStream",
	Level:       Should,
	Run: func(t *T) {
		log := t.oneLog()
		all := []packed{
			{"lz4 with a false checksum of its content", 3, "\x04\"M\x18d@\xa7%\x00\x00\x00\xe8\\\x00\x00\x00\x01Poncelog \b\x00\x00\x10\x00\x00\x10\x00\xd0log oncelog \x00\x00\x00\x00\x001234", codeNone},
			{"lz4 followed by other bytes", 3, "\x04\"M\x18d@\xa7%\x00\x00\x00\xe8\\\x00\x00\x00\x01Poncelog \b\x00\x00\x10\x00\x00\x10\x00\xd0log oncelog \x00\x00\x00\x00\x00Iy\x01\x05other bytes", codeNone},
			{"gzip followed by other bytes", 1, "\x1f\x8b\b\x00\x00\x00\x00\x00\x00\xff\x00/\x00\xd0\xff\\\x00\x00\x00\x01Poncelog oncelog oncelog oncelog oncelog \x00\x03\x00\xba5j\x02/\x00\x00\x00other bytes, more than a header takes", codeNone},
			{"gzip in two members", 1, "\x1f\x8b\b\x00\x00\x00\x00\x00\x00\xff\x00\x17\x00\xe8\xff\\\x00\x00\x00\x01Poncelog oncelog o\x03\x00\x89\xf8\u07e4\x17\x00\x00\x00\x1f\x8b\b\x00\x00\x00\x00\x00\x00\xff\x00\x18\x00\xe7\xffncelog oncelog oncelog \x00\x03\x00\"\xf7\xc7V\x18\x00\x00\x00", codeNone},
			{"snappy in one bare block", 2, "/4\\\x00\x00\x00\x01Poncelog ~\b\x00\x00\x00", codeNone},
			{"snappy-java's format in two streams", 2, "\x82SNAPPY\x00\x00\x00\x00\x01\x00\x00\x00\x01\x00\x00\x00\x19\x17X\\\x00\x00\x00\x01Poncelog oncelog o\x82SNAPPY\x00\x00\x00\x00\x01\x00\x00\x00\x01\x00\x00\x00\x1a\x18\\ncelog oncelog oncelog \x00", codeNone},
		}
		var acked acknowledged
		for i, p := range all {
			b := plain("")
			b.codec, b.packed = p.codec, p.bytes
			result := t.produce(log, call{}, b)
			acked.add(t, p.what, result.ErrorCode, p.what)
			t.equal("its offset", result.BaseOffset, i)
		}
		codecs := ""
		for _, b := range t.stores(log, acked) {
			codecs += fmt.Sprint(b.codec(), " ")
		}
		t.equal("codecs stored", codecs, "3 3 1 1 2 2 ")
	},
}, {
	ID:          "produce/codec/6",
	Title:       "a compressed batch with repeated offset deltas is renumbered if compression.type changes its codec, or else rejected",
	Requirement: "LogValidator.validateMessagesAndAssignOffsetsCompressed",
	Level:       Should,
	Run: func(t *T) {
		// Three records, all of offset delta 0, in one bare block of snappy.
		const uneven = "\x18\x5c\x0e\x00\x00\x00\x01\x02a\x00\x0e\x00\x00\x00\x01\x02b\x00\x0e\x00\x00\x00\x01\x02c\x00"
		for _, c := range []struct {
			topic string
			code  int16
		}{{"producer", codeUnknownServer}, {"snappy", codeUnknownServer}, {"uncompressed", codeNone}, {"gzip", codeNone}} {
			log := t.oneLog("compression.type", c.topic)
			b := plain("a", "b", "c")
			b.codec, b.packed = 2, uneven
			code := t.produce(log, call{}, b).ErrorCode
			t.code("compression.type="+c.topic, code, c.code)
			if code != codeNone {
				continue
			}
			t.readBack(func() { // a consumer skips a record whose offset it has passed
				var offsets []int64
				start := map[string]map[int32]kgo.Offset{log.topic.name: {0: kgo.NewOffset().AtStart()}}
				for _, r := range t.consume(3, kgo.ConsumePartitions(start)) {
					offsets = append(offsets, r.Offset)
				}
				t.equal("offsets, "+c.topic, offsets, []int64{0, 1, 2})
			})
		}
	},
}}

// A packed is one record in a compressed form that a library may write, and the error code that Kafka returns for it.
type packed struct {
	what  string
	codec uint16
	bytes string
	code  int16
}
