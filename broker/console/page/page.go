// Package page is what the console shows in a browser: HTML, CSS and ES modules as
// they were written, embedded, without a build step and without anybody else's code.
//
// main.js is where to begin to read. The page knows the cluster by the console's
// HTTP API alone, and all that it shows of records and names is text, never markup.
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
)

//go:embed *.html *.css *.js *.svg panels/*.js records/*.js saved/*.js
var files embed.FS

// Policy has a browser load and run nothing but the page's own files, whatever a
// record's bytes say.
const Policy = "default-src 'none'; script-src 'self'; style-src 'self'; img-src 'self'; connect-src 'self'; base-uri 'none'; form-action 'none'"

// types are those of the files: what the machine's own table says of them is not asked.
var types = map[string]string{".html": "text/html; charset=utf-8", ".css": "text/css; charset=utf-8", ".js": "text/javascript; charset=utf-8", ".svg": "image/svg+xml"}

// A file as it is served.
type file struct {
	content     []byte
	contentType string
	tag         string
}

// Handler serves the page at /. A browser asks for each file again and is told
// that it did not change, so that a new version is seen at once.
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

// Files are the files of the page by their names, with slashes.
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
		panic(err) // embedded files can be read
	}
	all["saved.html"] = saved(all)
	return all
}

func newFile(name string, content []byte) file {
	return file{content, types[path.Ext(name)], fmt.Sprintf(`"%x"`, sha256.Sum256(content))}
}

// names is a module with Kafka's names of API keys and error codes, and what each
// code means.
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
			errors[code] = [2]string{e.Message, e.Description}
		}
	}
	return fmt.Appendf(nil, "// Made by page.go.\nexport const apis = %s\nexport const errors = %s\n", object(apis), object(errors))
}

func object(table any) []byte {
	b, err := json.Marshal(table)
	if err != nil {
		panic(err) // strings by numbers can always be written
	}
	return b
}
