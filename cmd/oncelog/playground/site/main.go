// Command site builds the playground into a directory that any web server can serve:
//
//	index.html       the console page
//	page-HASH/       its scripts and styles, and those that start the brokers
//	code-HASH.bin    the code of the brokers, a WebAssembly program, compressed with gzip
//	data-HASH.bin    the initial content of the program's memory, compressed with gzip
//
// Names contain a hash of the content, so browsers may cache the files forever. Servers do not know the extension .bin,
// so none compresses or decompresses the program.
package main

import (
	"bytes"
	"compress/gzip"
	"crypto/sha256"
	"embed"
	"encoding/base64"
	"fmt"
	"maps"
	"os"
	"os/exec"
	"path/filepath"
	"slices"
	"strings"

	"github.com/oncelog/oncelog/testkit/console/page"
)

//go:embed *.js
var own embed.FS

func main() {
	if len(os.Args) != 2 {
		fmt.Fprintln(os.Stderr, "usage: site DIR")
		os.Exit(2)
	}
	if err := build(os.Args[1]); err != nil {
		fmt.Fprintln(os.Stderr, "site:", err)
		os.Exit(1)
	}
}

func build(dir string) error {
	program, err := compile()
	if err != nil {
		return err
	}
	code, data, err := split(program)
	if err != nil {
		return err
	}
	site, size := map[string][]byte{}, 0
	pack := func(name string, content []byte) string {
		packed := compress(content)
		name = fmt.Sprintf("%s-%s.bin", name, sum(map[string][]byte{"": packed}))
		site[name] = packed
		size += len(packed)
		return name
	}
	codeName, dataName := pack("code", code), pack("data", data)
	files, err := scripts(fmt.Sprintf("export const code = '../%s', data = '../%s', bytes = %d\n", codeName, dataName, size))
	if err != nil {
		return err
	}
	index := withIcon(files["index.html"], files[iconName])
	delete(files, "index.html")
	delete(files, iconName)
	pageDir := "page-" + sum(files)
	for name, content := range files {
		site[pageDir+"/"+name] = content
		index = bytes.ReplaceAll(index, fmt.Appendf(nil, `="%s"`, name), fmt.Appendf(nil, `="%s/%s"`, pageDir, name))
	}
	site["index.html"] = withPolicy(index)
	for name, content := range site {
		path := filepath.Join(dir, filepath.FromSlash(name))
		if err := os.MkdirAll(filepath.Dir(path), 0o755); err != nil {
			return err
		}
		if err := os.WriteFile(path, content, 0o644); err != nil {
			return err
		}
	}
	fmt.Printf("%s: the broker has %.1f MB\n", dir, float64(size)/1e6)
	return nil
}

// compile builds the playground's worker for WebAssembly with the go command, and returns the binary.
func compile() ([]byte, error) {
	dir, err := os.MkdirTemp("", "oncelog-site-")
	if err != nil {
		return nil, err
	}
	defer os.RemoveAll(dir)
	file := filepath.Join(dir, "oncelog.wasm")
	// Without inlining, the program is an eighth smaller, which shortens the download without a noticeable slowdown.
	cmd := exec.Command("go", "build", "-trimpath", "-buildvcs=false", "-ldflags=-s -w", "-gcflags=all=-l", "-o", file, "github.com/oncelog/oncelog/cmd/oncelog/playground/worker")
	cmd.Env = append(os.Environ(), "GOOS=js", "GOARCH=wasm")
	cmd.Stderr = os.Stderr
	if err := cmd.Run(); err != nil {
		return nil, fmt.Errorf("build the broker for browsers: %w", err)
	}
	return os.ReadFile(file)
}

func compress(content []byte) []byte {
	var packed bytes.Buffer
	w, err := gzip.NewWriterLevel(&packed, gzip.BestCompression)
	if err == nil {
		_, err = w.Write(content)
	}
	if err == nil {
		err = w.Close()
	}
	if err != nil {
		panic(err) // writing to a buffer cannot fail
	}
	return packed.Bytes()
}

// scripts returns the files of the console page by name, with the playground's own scripts added or substituted.
// program is the content of program.js.
func scripts(program string) (map[string][]byte, error) {
	files := page.Files()
	for _, name := range []string{"network.js", "worker.js"} {
		content, err := own.ReadFile(name)
		if err != nil {
			return nil, err
		}
		files[name] = content
	}
	files["program.js"] = []byte(program)
	root, err := exec.Command("go", "env", "GOROOT").Output()
	if err != nil {
		return nil, fmt.Errorf("go env GOROOT: %w", err)
	}
	files["wasm_exec.js"], err = os.ReadFile(filepath.Join(strings.TrimSpace(string(root)), "lib", "wasm", "wasm_exec.js"))
	return files, err
}

const iconName = "favicon.svg"

// withIcon returns index.html with the icon as a data URL. Chromium loads an icon again whenever the page's URL
// changes, and by then the playground must work offline.
func withIcon(index, icon []byte) []byte {
	return bytes.ReplaceAll(index, []byte(iconName), []byte("data:image/svg+xml;base64,"+base64.StdEncoding.EncodeToString(icon)))
}

// withPolicy returns index.html with the console's Content-Security-Policy as a meta tag instead of a header, and with
// a message for browsers in which scripts do not run. Other pages may embed it.
func withPolicy(index []byte) []byte {
	policy := strings.Replace(page.Policy, "script-src 'self'", "script-src 'self' 'wasm-unsafe-eval'; worker-src 'self'", 1)
	policy = strings.Replace(policy, "img-src 'self'", "img-src data:", 1)
	for old, with := range map[string]string{
		`<meta charset="utf-8">`: `<meta charset="utf-8">` + "\n" + `<meta http-equiv="Content-Security-Policy" content="` + policy + `">`,
		`<div id="place"></div>`: `<div id="place">Loading… If this text stays, open the console from a web server, with JavaScript.</div>`,
	} {
		if !bytes.Contains(index, []byte(old)) {
			panic("index.html has no " + old)
		}
		index = bytes.Replace(index, []byte(old), []byte(with), 1)
	}
	return index
}

// sum returns a short hexadecimal hash of the names and contents of files, for use in file names.
func sum(files map[string][]byte) string {
	h := sha256.New()
	for _, name := range slices.Sorted(maps.Keys(files)) {
		fmt.Fprintf(h, "%s %d ", name, len(files[name]))
		h.Write(files[name]) // never fails (hash.Hash)
	}
	return fmt.Sprintf("%x", h.Sum(nil)[:6])
}
