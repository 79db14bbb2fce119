package conformance

import (
	"encoding/binary"
	"fmt"
	"strings"
	"time"
)

var produceBatchCases = []Case{{
	ID:          "produce/batch/1",
	Title:       "Produce returns CORRUPT_MESSAGE or INVALID_RECORD for a batch with a wrong CRC, magic or length",
	Requirement: "LogValidator, UnifiedLog.analyzeAndValidateRecords",
	Run: func(t *T) {
		log := t.oneLog()
		bent := func(spoil func([]byte)) int16 {
			b := plain("a")
			b.spoil = spoil
			return t.produce(log, call{}, b).ErrorCode
		}
		t.code("wrong CRC", bent(func(raw []byte) { raw[atCRC]++ }), codeCorruptMessage)
		t.code("a flipped bit of a record", bent(func(raw []byte) { raw[batchHeader+6] ^= 1 }), codeCorruptMessage)
		t.code("magic 9", bent(func(raw []byte) { raw[atMagic] = 9 }), codeCorruptMessage)
		t.code("magic 1", bent(func(raw []byte) { raw[atMagic] = 1 }), codeInvalidRecord)
		t.code("length 0", bent(func(raw []byte) { binary.BigEndian.PutUint32(raw[atLength:], 0) }), codeCorruptMessage)
		t.code("5 bytes", t.produceRaw(log, call{}, []byte("12345")).ErrorCode, codeInvalidRecord)
		t.equal("high watermark", t.highWatermark(log), 0)
	},
}, {
	ID:          "produce/batch/2",
	Title:       "Produce returns INVALID_RECORD for a wrong record count, last offset delta, base offset or number of batches",
	Requirement: "LogValidator.validateBatch",
	Run: func(t *T) {
		log := t.oneLog()
		bent := func(at int, value uint32) int16 {
			b := plain("a")
			b.edit = func(raw []byte) { binary.BigEndian.PutUint32(raw[at:], value) }
			return t.produce(log, call{}, b).ErrorCode
		}
		t.code("count 5 of 1 record", bent(atCount, 5), codeInvalidRecord)
		t.code("count 0", bent(atCount, 0), codeInvalidRecord)
		t.code("count -1", bent(atCount, ^uint32(0)), codeInvalidRecord)
		t.code("count 2147483647", bent(atCount, 1<<31-1), codeInvalidRecord)
		t.code("last offset delta 7 of 1 record", bent(atLastOffsetDelta, 7), codeInvalidRecord)
		base := plain("a")
		base.spoil = func(raw []byte) { binary.BigEndian.PutUint64(raw, 5) }
		t.code("base offset 5", t.produce(log, call{}, base).ErrorCode, codeInvalidRecord)
		two := append(plain("a").encode(), plain("b").encode()...)
		t.code("two batches", t.produceRaw(log, call{}, two).ErrorCode, codeInvalidRecord)
		t.code("no batch", t.produceRaw(log, call{}, []byte{}).ErrorCode, codeInvalidRecord)
		t.equal("high watermark", t.highWatermark(log), 0)
	},
}, {
	ID:          "produce/batch/3",
	Title:       "Produce returns INVALID_RECORD for a control batch",
	Requirement: "LogValidator.validateBatch, AppendOrigin.CLIENT",
	Run: func(t *T) {
		log, p := t.oneLog(), t.idempotent()
		marker := plain("\x00\x00\x00\x00\x00\x00")
		marker.control, marker.key = true, "\x00\x00\x00\x01"
		t.code("control batch of no producer", t.produce(log, call{}, marker).ErrorCode, codeInvalidRecord)
		forged := p.batch(0, 1)
		forged.control = true
		t.code("control batch of a producer", t.produce(log, call{}, forged).ErrorCode, codeInvalidRecord)
		t.equal("high watermark", t.highWatermark(log), 0)
	},
}, {
	ID:          "produce/batch/4",
	Title:       "Produce returns MESSAGE_TOO_LARGE for a batch above max.message.bytes",
	Requirement: "max.message.bytes; UnifiedLog.append",
	Run: func(t *T) {
		log := t.oneLog("max.message.bytes", "2000")
		t.code("3000 bytes", t.produce(log, call{}, plain(strings.Repeat("v", 3000))).ErrorCode, codeMessageTooLarge)
		t.code("1000 bytes", t.produce(log, call{}, plain(strings.Repeat("v", 1000))).ErrorCode, codeNone)
		t.equal("high watermark", t.highWatermark(log), 1)
	},
}, {
	ID:          "produce/batch/5",
	Title:       "a CreateTime topic accepts a batch with the LogAppendTime or delete horizon attribute, and stores it as CreateTime",
	Requirement: "LogValidator, DefaultRecordBatch.setMaxTimestamp; KIP-32, KIP-534",
	Level:       Should,
	Run: func(t *T) {
		log := t.oneLog()
		hourAgo := time.Now().Add(-time.Hour).UnixMilli()
		copied := func(attribute uint16) batch {
			b := plain("a")
			b.edit = func(raw []byte) {
				binary.BigEndian.PutUint16(raw[atAttributes:], attribute)
				binary.BigEndian.PutUint64(raw[atMaxTimestamp:], uint64(hourAgo))
			}
			return b
		}
		var acked acknowledged
		acked.add(t, "LogAppendTime", t.produce(log, call{}, copied(attributeAppendTime)).ErrorCode, "a")
		acked.add(t, "delete horizon", t.produce(log, call{}, copied(attributeDeleteHorizon)).ErrorCode, "a")
		if all := t.stores(log, acked); t.equal("batches", len(all), 2) {
			kept := fmt.Sprint(all[0].appendTime(), all[0].MaxTimestamp == hourAgo)
			t.equal("LogAppendTime is now CreateTime, of the same time", kept, "false true")
			t.equal("the largest timestamp is that of the records again", all[1].MaxTimestamp > hourAgo, true)
		}
		stamped := t.oneLog("message.timestamp.type", "LogAppendTime")
		t.code("LogAppendTime where the broker sets it", t.produce(stamped, call{}, copied(attributeAppendTime)).ErrorCode, codeInvalidTimestamp)
	},
}, {
	ID:          "produce/batch/6",
	Title:       "Produce accepts trailing bytes, repeated offset deltas, producer epoch -1, and a transactional batch of producer id -1",
	Requirement: "ByteBufferLogInputStream, LogValidator, ProducerAppendInfo",
	Level:       Should,
	Run: func(t *T) {
		log := t.oneLog()
		var acked acknowledged
		acked.add(t, "11 bytes after it", t.produceRaw(log, call{}, append(plain("a").encode(), "eleven more"...)).ErrorCode, "a")
		half := plain("b").encode()
		result := t.produceRaw(log, call{}, append(plain("b").encode(), half[:len(half)-1]...))
		acked.add(t, "half a batch after it", result.ErrorCode, "b")
		uneven := plain("c", "d", "e")
		for range 3 {
			uneven.packed += string(appendRecord(nil, 0, "", "c"))
		}
		result = t.produce(log, call{}, uneven)
		acked.add(t, "offset deltas 0, 0, 0", result.ErrorCode, "c", "c", "c")
		t.equal("its offset", result.BaseOffset, 2)
		old := plain("f")
		old.producerID, old.baseSequence = t.idempotent().id, 7
		acked.add(t, "a producer id with epoch -1", t.produce(log, call{}, old).ErrorCode, "f")
		nobody := plain("g")
		nobody.transactional = true
		result = t.produce(log, call{txid: t.name("txid")}, nobody)
		acked.add(t, "a transactional batch without a producer id", result.ErrorCode, "g")
		t.readBack(func() {
			values := t.values(log)
			t.equal("values", values, acked.expected(values))
		})
		t.equal("last stable offset", t.stable(log), 7)
		zeros := append(plain("h").encode(), make([]byte, 12)...)
		t.code("a batch of no length after it", t.produceRaw(log, call{}, zeros).ErrorCode, codeCorruptMessage)
		binary.BigEndian.PutUint64(half, 1)
		t.code("a base offset", t.produceRaw(log, call{}, half).ErrorCode, codeInvalidRecord)
	},
}, {
	ID:          "produce/batch/7",
	Title:       "Produce returns log_start_offset with a base offset or sequence error, but -1 with a CRC error",
	Requirement: "ReplicaManager.appendToLocalLog; KIP-360",
	Level:       Observed,
	Needs:       []Need{api(keyProduce, 5), api(keyDeleteRecords, 0)},
	Run: func(t *T) {
		log := t.oneLog()
		t.fill(log, 3)
		t.mustCode("DeleteRecords", t.deleteRecords(log, 2).ErrorCode, codeNone)
		based := plain("a")
		based.spoil = func(raw []byte) { binary.BigEndian.PutUint64(raw, 5) }
		result := t.produce(log, call{}, based)
		t.code("base offset 5", result.ErrorCode, codeInvalidRecord)
		t.equal("its log start", result.LogStartOffset, 2)
		p := t.idempotent()
		p.append(log, 1)
		result = p.send(log, 9, 1)
		t.code("a gap", result.ErrorCode, codeOutOfOrderSequence)
		t.equal("its log start", result.LogStartOffset, 2)
		spoiled := plain("a")
		spoiled.spoil = func(raw []byte) { raw[atCRC]++ }
		result = t.produce(log, call{}, spoiled)
		t.code("a wrong checksum", result.ErrorCode, codeCorruptMessage)
		t.equal("its log start", result.LogStartOffset, -1)
	},
}}
