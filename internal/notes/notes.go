// Package notes puts the notes of a successful request into the headers of its HTTP response. The status can then stay 204, which
// has no body.
package notes

import (
	"net/http"
	"strconv"
	"strings"

	"github.com/oncelog/oncelog/internal/phrase"
)

// Header is the name of the header. Each note has its own.
const Header = "Oncelog-Note"

// Add adds a note to h. It shortens the text, and escapes its non-ASCII and control characters.
func Add(h http.Header, text string) {
	const longest = 1000
	quoted := strconv.QuoteToASCII(phrase.Shorten(text, longest))
	h.Add(Header, strings.NewReplacer(`\\`, `\`, `\"`, `"`).Replace(quoted[1:len(quoted)-1]))
}
