// Package htmlpage writes self-contained HTML pages, without scripts, external fonts or external images.
//
// html/template would do the same more safely. But it calls methods by name at run time, so the linker keeps every
// method of every type, which adds 2 MB to the broker's binary.
package htmlpage

import (
	"bufio"
	"fmt"
	"html"
	"io"
)

// A Writer writes one page. Its format strings are markup; their arguments are always escaped as text.
type Writer struct {
	w     *bufio.Writer
	parts []any
}

// head is the start of each page, with a placeholder for the title. The style follows it.
const head = `<!doctype html>
<html lang="en">
<head>
<meta charset="utf-8">
<meta name="viewport" content="width=device-width, initial-scale=1">
<meta http-equiv="Content-Security-Policy" content="default-src 'none'; img-src data:; style-src 'unsafe-inline'">
<link rel="icon" href="data:,">
<title>%s</title>
<style>
`

// New writes the start of a page to w, with title as its title and heading, and returns a Writer for the rest. style is
// CSS and is written unescaped.
func New(w io.Writer, title, style string) *Writer {
	p := &Writer{w: bufio.NewWriter(w)}
	p.Put(head, title)
	p.w.WriteString(style) // Close reports any error
	p.Put("</style>\n</head>\n<body>\n<h1>%s</h1>\n", title)
	return p
}

// Put writes markup with each %s replaced by the next of texts, HTML-escaped. The result is safe between tags and in
// quoted attributes, but a text used as a link's address must be a trusted URL.
func (p *Writer) Put(markup string, texts ...string) {
	p.parts = p.parts[:0]
	for _, text := range texts {
		p.parts = append(p.parts, html.EscapeString(text))
	}
	fmt.Fprintf(p.w, markup, p.parts...) // Close reports any error
}

// Close writes the end of the page, flushes it, and returns the first write error.
func (p *Writer) Close() error {
	p.Put("</body>\n</html>\n")
	return p.w.Flush()
}
