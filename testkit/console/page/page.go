// Package page contains the browser part of the console: embedded HTML, CSS and ES modules, without a build step or
// third-party code.
//
// This package is part of oncelog's implementation; docs/guides/go.md lists the packages to use.
//
// Start reading at main.js. The page uses only the console's HTTP API, and renders records and names as text, never as markup.
package page

import (
	"bytes"
	"crypto/sha256"
	"embed"
	"encoding/json"
	"fmt"
	"io/fs"
	"net/http"
	"path"
	"time"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/oncelog/oncelog/internal/apiname"
)

//go:embed *.html *.css *.js *.svg panels/*.js records/*.js saved/*.js
var files embed.FS

// Policy is the content security policy that lets a browser load and run only the page's own files, whatever a record contains.
const Policy = "default-src 'none'; script-src 'self'; style-src 'self'; img-src 'self'; connect-src 'self'; base-uri 'none'; form-action 'none'"

// types maps file extensions to content types, so that they do not depend on the system's MIME table.
var types = map[string]string{".html": "text/html; charset=utf-8", ".css": "text/css; charset=utf-8", ".js": "text/javascript; charset=utf-8", ".svg": "image/svg+xml"}

// A file is an asset with its content type and ETag.
type file struct {
	content     []byte
	contentType string
	tag         string
}

// Handler returns a handler that serves the console's web page at /, with its scripts and styles. Browsers revalidate
// each file by its ETag, so that they see a new version immediately.
func Handler() http.Handler {
	served := map[string]file{}
	for name, content := range Files() {
		served["/"+name] = newFile(name, content)
	}
	served["/"] = served["/index.html"]
	return http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		f, known := served[r.URL.Path]
		if !known {
			http.NotFound(w, r)
			return
		}
		h := w.Header()
		h.Set("Content-Security-Policy", Policy+"; frame-ancestors 'none'")
		h.Set("Content-Type", f.contentType)
		h.Set("X-Content-Type-Options", "nosniff")
		h.Set("Referrer-Policy", "no-referrer")
		h.Set("Cache-Control", "no-cache")
		h.Set("ETag", f.tag)
		http.ServeContent(w, r, "", time.Time{}, bytes.NewReader(f.content))
	})
}

// Files returns the contents of the console page's HTML, script, style and image files by slash-separated name,
// including the generated ones.
func Files() map[string][]byte {
	all := map[string][]byte{"names.js": names()}
	err := fs.WalkDir(files, ".", func(name string, entry fs.DirEntry, err error) error {
		if err != nil || entry.IsDir() {
			return err
		}
		all[name], err = files.ReadFile(name)
		return err
	})
	if err != nil {
		panic(err) // embedded files are always readable
	}
	all["saved.html"] = saved(all)
	return all
}

func newFile(name string, content []byte) file {
	return file{content, types[path.Ext(name)], fmt.Sprintf(`"%x"`, sha256.Sum256(content))}
}

// names returns the source of a JavaScript module with Kafka's names of API keys and error codes, and the description of each code.
func names() []byte {
	apis := map[int16]string{}
	for key := range int16(kmsg.MaxKey + 1) {
		if kmsg.RequestForKey(key) != nil {
			apis[key] = kmsg.NameForKey(key)
		}
	}
	errors := map[int16][2]string{}
	for code := int16(-1); code < 1000; code++ {
		if e := kerr.TypedErrorForCode(code); e != nil && e.Code == code {
			errors[code] = [2]string{apiname.OfError(e.Code), e.Description}
		}
	}
	return fmt.Appendf(nil, "// Made by page.go.\nexport const apis = %s\nexport const errors = %s\n", object(apis), object(errors))
}

func object(table any) []byte {
	b, err := json.Marshal(table)
	if err != nil {
		panic(err) // maps from numbers to strings always encode
	}
	return b
}
