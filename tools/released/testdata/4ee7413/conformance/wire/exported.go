package wire

import json "encoding/json"

type Entry struct {
	N           int
	Millis      float64
	Conn        int
	Address     string
	Direction   string
	API         string
	Key         int16
	Version     int16
	Correlation int32
	ClientID    string
	Bytes       int
	Retried     bool
	Body        json.RawMessage
	Raw         string
	Problem     string
	Codes       []string
}

func (Entry) What() string { panic(0) }
