package serde

import context "context"
import http "net/http"
import schema "github.com/oncelog/oncelog/broker/registry/schema"

type Client struct {
	URL  string
	HTTP *http.Client
	_    [0]func()
}

func (*Client) Get(ctx context.Context, path string, into any) error                 { panic(0) }
func (*Client) Schema(ctx context.Context, at Place, id int) (*schema.Schema, error) { panic(0) }
func (*Client) Register(ctx context.Context, subject string, kind schema.Kind, text string) (id int, err error) {
	panic(0)
}
func (*Client) Latest(ctx context.Context, subject string) (id int, err error) { panic(0) }
func (*Client) RegisterFile(ctx context.Context, subject string, file *File) (id int, err error) {
	panic(0)
}
func (*Client) Resolve(ctx context.Context, at Place, named []byte, b []byte) (found *schema.Schema, payload []byte, err error) {
	panic(0)
}
func (*Client) Decode(at Place, b []byte) (json []byte, err error)                         { panic(0) }
func (*Client) DecodeWithHeader(at Place, named []byte, b []byte) (json []byte, err error) { panic(0) }
func (*Client) DecodeContext(ctx context.Context, at Place, named []byte, b []byte) (json []byte, err error) {
	panic(0)
}
func (*Client) Encode(ctx context.Context, at Place, id int, json []byte) ([]byte, error) { panic(0) }
func Encode(known *schema.Schema, id int, json []byte) ([]byte, error)                    { panic(0) }

var ErrMismatch error
var ErrNoAnswer error
var ErrNoRegistry error

type File struct {
	Path    string
	Text    string
	Imports []*File
	Kind    schema.Kind
	Subject string
}
type Place struct {
	Topic string
	Key   bool
	Life  [16]byte
}

func (Place) Subject() string { panic(0) }

type Refusal struct {
	error
	Status int
}

func Within(registry http.Handler, user string, password string) *Client { panic(0) }
