// Command convert is oncelog's side of tools/protobuf/compare.py. It reads a request from each line of its input, and writes a line
// with the response.
package main

import (
	"bufio"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"os"

	"github.com/oncelog/oncelog/internal/schema"
)

type request struct {
	Schema     string // text, or a descriptor in base64
	References []schema.Named
	Records    []record
}

// A record is one value in both forms. In a response, each form is converted from the other one of the request.
type record struct {
	Message string `json:"message"`
	JSON    string `json:"json"`
	Payload []byte `json:"payload"`
}

type response struct {
	Error      string   `json:"error,omitempty"`
	Normalized string   `json:"normalized"`
	Serialized string   `json:"serialized"`
	Records    []record `json:"records"`
}

func main() {
	if err := serve(bufio.NewReader(os.Stdin), os.Stdout); err != nil {
		fmt.Fprintln(os.Stderr, "convert:", err)
		os.Exit(1)
	}
}

func serve(in io.Reader, out io.Writer) error {
	for requests := json.NewDecoder(in); ; {
		var next request
		if err := requests.Decode(&next); errors.Is(err, io.EOF) {
			return nil
		} else if err != nil {
			return err
		}
		result, err := convert(next)
		if err != nil {
			result.Error = err.Error()
		}
		if err := json.NewEncoder(out).Encode(result); err != nil {
			return err
		}
	}
}

// convert parses a request's schema, and returns its normalized and serialized forms and each record converted in both
// directions. Like the commands, it converts with the text that the registry would store.
func convert(r request) (result response, err error) {
	posted, err := schema.Parse(schema.Protobuf, r.Schema, r.References)
	if err != nil {
		return result, err
	}
	stored, err := schema.ParseStored(schema.Protobuf, posted.Canonical(), r.References)
	if err != nil {
		return result, err
	}
	result.Normalized = posted.Normalized()
	result.Serialized = stored.Formatted("serialized")
	for _, one := range r.Records {
		chosen, err := stored.WithMessage(one.Message)
		if err != nil {
			return result, err
		}
		payload, err := chosen.Encode([]byte(one.JSON))
		if err != nil {
			return result, fmt.Errorf("encode %s: %w", one.JSON, err)
		}
		text, err := stored.Decode(one.Payload)
		if err != nil {
			return result, fmt.Errorf("decode %s: %w", one.JSON, err)
		}
		result.Records = append(result.Records, record{one.Message, string(text), payload})
	}
	return result, nil
}
