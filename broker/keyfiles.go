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

// maxFile is the maximum size in bytes of a file that the broker reads as a whole.
const maxFile = 8 << 20

// readFile returns the contents of a file of at most maxFile bytes from the broker's file system.
func (b *Broker) readFile(name string) ([]byte, error) { return readFile(b.cfg.FS, name) }

// readFile returns the contents of the named file. It fails if the file is larger than maxFile.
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

// fetchKeys returns the key set (JWKS) for verifying OAuth tokens from a file, http or https URL. secure is the TLS
// configuration for https.
func (b *Broker) fetchKeys(ctx context.Context, from *url.URL, secure *tls.Config) (_ []byte, err error) {
	if from.Scheme == "file" {
		return b.readFile(from.Path)
	}
	request, err := http.NewRequestWithContext(ctx, http.MethodGet, from.String(), nil)
	if err != nil {
		return nil, err
	}
	transport := &http.Transport{DialContext: b.cfg.Dial, TLSClientConfig: secure, DisableKeepAlives: true}
	response, err := (&http.Client{Transport: transport, CheckRedirect: checkKeyRedirect}).Do(request)
	if err != nil {
		return nil, err
	}
	defer func() { err = errors.Join(err, response.Body.Close()) }()
	if response.StatusCode != http.StatusOK {
		return nil, fmt.Errorf("the server answers %s", response.Status)
	}
	return io.ReadAll(io.LimitReader(response.Body, maxFile))
}

// checkKeyRedirect is the redirect policy of fetchKeys. It allows up to ten redirects, but none from https to http,
// where an attacker on the path could replace the keys.
func checkKeyRedirect(next *http.Request, earlier []*http.Request) error {
	const maxRedirects = 10
	if len(earlier) > maxRedirects {
		return fmt.Errorf("the server redirects more than %d times", maxRedirects)
	}
	if earlier[len(earlier)-1].URL.Scheme == "https" && next.URL.Scheme != "https" {
		return errors.New("the server redirects from https to an address without TLS")
	}
	return nil
}
