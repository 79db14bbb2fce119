package search

import (
	"bytes"
	"compress/gzip"
	"compress/zlib"
	"encoding/binary"
	"fmt"
	"io"
	"strconv"
	"strings"

	"golang.org/x/text/encoding"
	"golang.org/x/text/encoding/unicode"
)

// The names by which the path of a field can begin.
const (
	keyName     = "key"
	valueName   = "value"
	headersName = "headers"
)

// The formats of schemas whose data is binary.
const (
	avroFormat     = "avro"
	protobufFormat = "protobuf"
)

// A content is a key, a value or the value of a header.
type content struct {
	name, header string // one of the names above; the header's key
	stored       []byte
	text         []byte // stored, or its JSON
	format       string // of the schema; "" if it was not decoded
	schemaID     int32
	schemaHeader []byte   // the value of the header that names the schema; nil if stored begins with its id
	withDates    []byte   // text with dates in place of their numbers; may be nil
	steps        []string // the conversions that led to text, other than a schema
	err          error    // of decoding
}

// payload returns the Avro or Protobuf data from which the text was decoded, without its schema prefix, or nil for
// other formats. It contains the fields of type bytes as they were written.
func (c *content) payload() []byte {
	if c.format != avroFormat && c.format != protobufFormat {
		return nil
	}
	if c.schemaHeader != nil {
		return c.stored
	}
	return c.stored[schemaPrefix:]
}

// An integer is a number in the form of Kafka's LongSerializer and IntegerSerializer. A nil *integer equals nothing.
type integer struct {
	bytes  [8]byte
	fits32 bool
}

func parseInteger(text string) *integer {
	n, err := strconv.ParseInt(text, 10, 64)
	if err != nil {
		return nil
	}
	i := &integer{fits32: n == int64(int32(n))}
	binary.BigEndian.PutUint64(i.bytes[:], uint64(n))
	return i
}

func (i *integer) mayBeIn(encoded []byte) bool {
	return i != nil && bytes.Contains(encoded, i.bytes[4:])
}

func (i *integer) equals(b []byte) bool {
	return i != nil && (bytes.Equal(b, i.bytes[:]) || i.fits32 && bytes.Equal(b, i.bytes[4:]))
}

// isEncoded reports whether a key or value may contain text that its stored bytes do not show.
func isEncoded(b []byte) bool {
	if len(b) < 4 || b[0] == '{' && b[1] != 0 {
		return false
	}
	return namesSchema(b) || utf16Of(b) != nil || compressionOf(b) != ""
}

// utf16Of returns the encoding if b begins like UTF-16: with a byte-order mark, or with two Latin characters.
func utf16Of(b []byte) encoding.Encoding {
	switch {
	case len(b) < 4 || len(b)%2 != 0:
		return nil
	case b[0] == 0xff && b[1] == 0xfe, b[0] >= '\t' && b[1] == 0 && b[2] >= '\t' && b[3] == 0:
		return unicode.UTF16(unicode.LittleEndian, unicode.UseBOM)
	case b[0] == 0xfe && b[1] == 0xff, b[0] == 0 && b[1] >= '\t' && b[2] == 0 && b[3] >= '\t':
		return unicode.UTF16(unicode.BigEndian, unicode.UseBOM)
	}
	return nil
}

// fromUTF16 returns b as UTF-8, or nil if it is not text in UTF-16.
func fromUTF16(b []byte) []byte {
	utf16 := utf16Of(b)
	if utf16 == nil {
		return nil
	}
	text, err := utf16.NewDecoder().Bytes(b)
	if text = bytes.TrimSuffix(text, []byte{0}); err != nil || !isText(text) {
		return nil
	}
	return text
}

// compressions are the first bytes of compressed data.
var compressions = []struct{ magic, name string }{
	{"\x1f\x8b\x08", "gzip"}, {"\x78\x9c", "zlib"}, {"\x78\x01", "zlib"}, {"\x78\xda", "zlib"},
	{"\x28\xb5\x2f\xfd", "zstd"}, {"\x04\x22\x4d\x18", "lz4"}, {"\x82SNAPPY\x00", "snappy"}, {"\xff\x06\x00\x00sNaPpY", "snappy"},
	{"PK\x03\x04", "zip"}, {"\xfd7zXZ\x00", "xz"}, {"BZh91AY&SY", "bzip2"},
}

// compressionOf returns the name of the compression with which b seems to begin, or "".
func compressionOf(b []byte) string {
	start := string(b[:min(len(b), 16)])
	for _, c := range compressions {
		if start != "" && start[0] == c.magic[0] && strings.HasPrefix(start, c.magic) {
			return c.name
		}
	}
	return ""
}

// maxUnpacked is how much of a compressed key or value is searched.
const maxUnpacked = 4 << 20

// An unpacker reads keys and values that their producer has compressed, or written in UTF-16.
type unpacker struct {
	gzip gzip.Reader // kept because it is large
}

// unpack removes one layer of gzip, zlib or UTF-16 encoding from b. It returns nil and no error if b has none, and an
// error for other compressions. With an error, it may return the start of the data.
func (u *unpacker) unpack(b []byte) (data []byte, err error) {
	var reader io.Reader
	name := compressionOf(b)
	switch name {
	case "":
		return fromUTF16(b), nil
	case "gzip":
		reader, err = &u.gzip, u.gzip.Reset(bytes.NewReader(b))
	case "zlib":
		reader, err = zlib.NewReader(bytes.NewReader(b))
	default:
		return nil, fmt.Errorf("it is compressed with %s", name)
	}
	if err == nil {
		data, err = io.ReadAll(io.LimitReader(reader, maxUnpacked+1))
	}
	switch {
	case len(data) > maxUnpacked:
		return data, fmt.Errorf("it is larger than %d MiB after decompression", maxUnpacked>>20)
	case err != nil && name == "zlib": // other binary data often begins with the same two bytes
		return nil, nil
	case err != nil:
		return data, fmt.Errorf("it cannot be decompressed: %w", err)
	}
	return data, nil
}
