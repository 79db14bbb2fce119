package broker

import (
	"context"
	"crypto/tls"
	"errors"
	"fmt"
	"io"
	"net/http"
	"net/url"
	"os"

	"github.com/oncelog/oncelog/log/vfs"
)

// maxFile bounds the files that the broker reads as a whole, in bytes.
const maxFile = 8 << 20

// readFile reads a small file from the broker's file system.
func (b *Broker) readFile(name string) ([]byte, error) { return readFile(b.cfg.FS, name) }

// readFile reads a small file.
func readFile(files vfs.FS, name string) (content []byte, err error) {
	f, err := files.OpenFile(name, os.O_RDONLY, 0)
	if err != nil {
		return nil, err
	}
	defer func() { err = errors.Join(err, f.Close()) }()
	size, err := f.Size()
	if err != nil {
		return nil, err
	}
	if size > maxFile {
		return nil, fmt.Errorf("%s has %d bytes; the limit is %d", name, size, maxFile)
	}
	content = make([]byte, size)
	if _, err := f.ReadAt(content, 0); err != nil && !errors.Is(err, io.EOF) {
		return nil, err
	}
	return content, nil
}

// fetchKeys gets the keys that sign OAuth tokens.
func (b *Broker) fetchKeys(ctx context.Context, from *url.URL, secure *tls.Config) (_ []byte, err error) {
	if from.Scheme == "file" {
		return b.readFile(from.Path)
	}
	request, err := http.NewRequestWithContext(ctx, http.MethodGet, from.String(), nil)
	if err != nil {
		return nil, err
	}
	transport := &http.Transport{DialContext: b.cfg.Dial, TLSClientConfig: secure, DisableKeepAlives: true}
	answer, err := (&http.Client{Transport: transport, CheckRedirect: checkKeyRedirect}).Do(request)
	if err != nil {
		return nil, err
	}
	defer func() { err = errors.Join(err, answer.Body.Close()) }()
	if answer.StatusCode != http.StatusOK {
		return nil, fmt.Errorf("the server answers %s", answer.Status)
	}
	return io.ReadAll(io.LimitReader(answer.Body, maxFile))
}

// checkKeyRedirect allows a few redirects, but none from https to http, where anybody on the way could replace the keys.
func checkKeyRedirect(next *http.Request, earlier []*http.Request) error {
	const most = 10
	if len(earlier) > most {
		return fmt.Errorf("the server redirects more than %d times", most)
	}
	if earlier[len(earlier)-1].URL.Scheme == "https" && next.URL.Scheme != "https" {
		return errors.New("the server redirects from https to an address without TLS")
	}
	return nil
}
