package schema

import (
	"strings"
	"testing"
)

func TestAColumnGetsTheTypeOfItsField(t *testing.T) {
	for kind, text := range map[Kind]string{
		Avro: `{"type": "record", "name": "Order", "fields": [{"name": "id", "type": "string"}, {"name": "count", "type": "long"},
			{"name": "price", "type": "double"}, {"name": "paid", "type": "boolean"}, {"name": "rebate", "type": ["null", "int"]},
			{"name": "size", "type": {"type": "enum", "name": "Size", "symbols": ["S", "M"]}},
			{"name": "tags", "type": {"type": "array", "items": "string"}}]}`,
		JSON: `{"$ref": "#/definitions/order", "definitions": {"count": {"type": "integer"}, "order": {"type": "object", "properties": {
			"id": {"type": "string"}, "count": {"$ref": "#/definitions/count"}, "price": {"type": "number"}, "paid": {"type": "boolean"},
			"rebate": {"type": ["null", "integer"]}, "size": {"enum": ["S", "M"]}, "tags": {"type": "array"}}}}}`,
		Protobuf: `syntax = "proto3"; message Order { enum Size { S = 0; M = 1; } string id = 1; int64 count = 2; double price = 3;
			bool paid = 4; optional int32 rebate = 5; Size size = 6; repeated string tags = 7; }`,
	} {
		s, err := Parse(kind, text, nil)
		if err != nil {
			t.Fatal(err)
		}
		for _, c := range []struct {
			column, cell, want string
			fits               bool
		}{
			{"id", "17", `"id":"17"`, true},
			{"id", "true", `"id":"true"`, true},
			{"id", "", `"id":""`, true},
			{"id", "a&b", `"id":"a&b"`, true},
			{"count", "9007199254740993", `"count":9007199254740993`, true},
			{"count", "two", `"count":"two"`, false},
			{"count", "2.5", `"count":2.5`, false},
			{"price", "2.50 ", `"price":2.50`, true},
			{"paid", "TRUE", `"paid":true`, true},
			{"paid", "yes", `"paid":"yes"`, false},
			{"rebate", "", `"rebate":null`, true},
			{"rebate", "5", `"rebate":5`, true},
			{"size", "M", `"size":"M"`, true},
			{"tags", `["a", "b"]`, `"tags":["a","b"]`, true},
		} {
			row := map[string]string{"id": "a", "count": "1", "price": "1", "paid": "false", "rebate": "1", "size": "S", "tags": "[]"}
			row[c.column] = c.cell
			value, err := s.FromRow(row)
			if err == nil {
				_, err = s.Encode(value)
			}
			if !strings.Contains(string(value), c.want) || (err == nil) != c.fits {
				t.Errorf("%s: %q in %s gives %s and the error %v, want %s", kind, c.cell, c.column, value, err, c.want)
			}
		}
	}
}
