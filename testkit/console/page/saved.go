package page

import (
	"bytes"
	"crypto/sha256"
	"encoding/base64"
	"encoding/json"
	"fmt"
	"io"
	"maps"
	"path"
	"slices"
	"strings"

	"github.com/oncelog/oncelog/internal/lazy"
)

// imports finds the relative names by which modules import each other. An import of several lines ends with a brace.
var imports = lazy.Regexp(`(?m)^((?:import\b|export\b|\}).* from )'(\.[^']*)'`)

// place is the placeholder in saved.html for the session's JSON, which must contain no literal <.
const place = "{session}"

// Save writes to w the console page as a single HTML file that shows a recorded session without a server. session is
// encoded as the JSON that saved/feed.js reads. panels/saving.js builds the same file for a session that only the
// browser has.
func Save(w io.Writer, session any) error {
	text, err := json.Marshal(session) // escapes < and the other HTML metacharacters
	if err != nil {
		return err
	}
	before, after, _ := bytes.Cut(Files()["saved.html"], []byte(place))
	for _, part := range [][]byte{before, text, after} {
		if _, err := w.Write(part); err != nil {
			return err
		}
	}
	return nil
}

// saved builds saved.html, the console page as a single file with all scripts and styles from files inlined, and a
// placeholder for the JSON of a recorded session.
//
// Relative module names do not work there, so an import map gives each module its own name.
func saved(files map[string][]byte) []byte {
	modules := map[string]string{}
	for name, content := range files {
		if path.Ext(name) != ".js" {
			continue
		}
		from := name
		if other, replaced := files["saved/"+name]; replaced {
			from, content = "saved/"+name, other
		}
		content = imports().ReplaceAllFunc(content, func(line []byte) []byte {
			found := imports().FindSubmatch(line)
			return fmt.Appendf(nil, "%s'oncelog/%s'", found[1], path.Join(path.Dir(from), string(found[2])))
		})
		modules["oncelog/"+name] = data("text/javascript", content)
	}
	table := object(map[string]any{"imports": modules})
	const begin = "import 'oncelog/main.js'"
	icon := data("image/svg+xml", files["favicon.svg"])
	pairs := []string{
		"<!doctype html>", "<!doctype html><!-- A session of oncelog. Open this file in a browser: it needs no server. -->",
		`="favicon.svg"`, `="` + icon + `"`,
		`<script type="module" src="main.js"></script>`, fmt.Sprintf(`<script type="importmap">%s</script><script type="module">%s</script>`, table, begin),
		`<body `, `<body class="saved" `,
		`</body>`, `<script type="application/json" id="session">` + place + `</script></body>`,
	}
	styles := []string{}
	for _, name := range slices.Sorted(maps.Keys(files)) {
		if path.Ext(name) == ".css" {
			pairs = append(pairs, fmt.Sprintf(`<link rel="stylesheet" href="%s">`, name), fmt.Sprintf("<style>%s</style>", files[name]))
			styles = append(styles, hash(files[name]))
		}
	}
	policy := fmt.Sprintf("default-src 'none'; script-src data: %s %s; style-src %s; img-src data:; base-uri 'none'; form-action 'none'", hash(table), hash([]byte(begin)), strings.Join(styles, " "))
	pairs = append(pairs, `<meta charset="utf-8">`, `<meta charset="utf-8"><meta http-equiv="Content-Security-Policy" content="`+policy+`">`)
	index := files["index.html"]
	for i := 0; i < len(pairs); i += 2 {
		if !bytes.Contains(index, []byte(pairs[i])) {
			panic("index.html has no " + pairs[i])
		}
	}
	return []byte(strings.NewReplacer(pairs...).Replace(string(index)))
}

func data(contentType string, content []byte) string {
	return "data:" + contentType + ";base64," + base64.StdEncoding.EncodeToString(content)
}

// hash returns the 'sha256-...' source expression with which a content security policy allows inline content.
func hash(content []byte) string {
	sum := sha256.Sum256(content)
	return "'sha256-" + base64.StdEncoding.EncodeToString(sum[:]) + "'"
}
