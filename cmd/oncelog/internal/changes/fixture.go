package changes

import (
	"context"
	"fmt"
	"net/http"
	"strings"

	"github.com/oncelog/oncelog/testkit/fixture"
	"github.com/oncelog/oncelog/testkit/logread"
)

const (
	maxCopied     = 5000 // records
	maxCopiedSize = 8 << 20
)

// A Copy is a request to export records as a fixture.
type Copy struct {
	Records []Stored `json:"records"`
}

// A Copied is the response to a Copy: a fixture with the records, their topics and their schemas.
type Copied struct {
	Fixture string   `json:"fixture"`
	Notes   []string `json:"notes"` // notes on omitted data
}

func (s *server) fixture(ctx context.Context, r *http.Request) (any, error) {
	var req Copy
	if err := decode(r, 2<<20, &req, `{"records": [{"topic": "orders", "partition": 0, "offset": 7}]}`); err != nil {
		return nil, err
	}
	if len(req.Records) == 0 || len(req.Records) > maxCopied {
		return nil, badRequest("name at least one and at most %d records; oncelog save copies whole topics", maxCopied)
	}
	selection := fixture.Selection{Offsets: map[string]map[int32][]int64{}}
	for _, at := range req.Records {
		if at.Topic == "" || at.Partition < 0 || at.Offset < 0 {
			return nil, badRequest("each record needs a topic, a partition and an offset")
		}
		if selection.Offsets[at.Topic] == nil {
			selection.Offsets[at.Topic] = map[int32][]int64{}
			selection.Topics = append(selection.Topics, at.Topic)
		}
		selection.Offsets[at.Topic][at.Partition] = append(selection.Offsets[at.Topic][at.Partition], at.Offset)
	}
	client, err := s.newClient(logread.ClientOptions()...)
	if err != nil {
		return nil, err
	}
	defer client.Close()
	var text boundedText
	notes := []string{}
	if err := fixture.Save(ctx, client, selection, &text, func(note string) { notes = append(notes, note) }); err != nil {
		return nil, err
	}
	return Copied{text.written.String(), notes}, nil
}

// A boundedText is a writer that fails beyond maxCopiedSize.
type boundedText struct{ written strings.Builder }

func (b *boundedText) Write(p []byte) (int, error) {
	if b.written.Len()+len(p) > maxCopiedSize {
		return 0, fmt.Errorf("the console copies at most %d MB; choose fewer records, or use oncelog save", maxCopiedSize>>20)
	}
	return b.written.Write(p)
}
