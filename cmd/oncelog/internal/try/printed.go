package try

import (
	"bytes"
	"errors"
	"fmt"
	"io"
	"os"
	"path/filepath"
	"runtime"
	"time"

	"github.com/oncelog/oncelog/cmd/oncelog/internal/try/config"
	"github.com/oncelog/oncelog/cmd/oncelog/internal/try/verdict"
)

const (
	// removesOpenFiles reports whether the system can remove a file that is open.
	removesOpenFiles = runtime.GOOS != "windows"
	// maxPrinted limits the bytes that the instances of a run may print.
	maxPrinted = 64 << 20
	// maxKept limits the bytes of stdout, and of stderr, that are kept when the run is over.
	maxKept = 1 << 20
)

// A printed captures the stdout and stderr of all instances in a run.
type printed struct {
	dir            string
	secrets        config.Secrets
	stdout, stderr *os.File
	isResult       func(line string) bool // nil if printed lines are not results
	discards       bool                   // output beyond maxPrinted makes room, and is no error
	read           int64                  // how many bytes of stdout were searched for results
	worked         time.Time              // when the last result was found
}

// open creates the stdout and stderr files in the run directory dir. If there are secrets, the program writes to
// unlinked temporary files, and close stores them masked, so that no secret is left if oncelog is killed.
func (p *printed) open(dir string, hide config.Secrets) (err error) {
	p.dir, p.secrets = dir, hide
	create := func(name string) (*os.File, error) {
		if len(hide) == 0 {
			return os.Create(filepath.Join(dir, name))
		}
		file, err := os.CreateTemp("", "oncelog-try-*")
		if err == nil && removesOpenFiles {
			err = os.Remove(file.Name())
		}
		return file, err
	}
	if p.stdout, err = create(verdict.StdoutFile); err != nil {
		return err
	}
	p.stderr, err = create(verdict.StderrFile)
	return err
}

// text returns the contents of file, the captured stdout or stderr, with passwords masked.
func (p *printed) text(file *os.File) ([]byte, error) {
	text, err := io.ReadAll(io.NewSectionReader(file, 0, 2*maxPrinted))
	return p.secrets.HideBytes(text), err
}

// lastError returns the last error that the program printed, and the text from there on; "" if it printed none.
func (p *printed) lastError() (line, rest string, err error) {
	for _, file := range []*os.File{p.stderr, p.stdout} {
		text, err := p.text(file)
		if err != nil {
			return "", "", err
		}
		if line, rest = lastErrorIn(string(text[max(len(text)-maxKept, 0):])); line != "" {
			break
		}
	}
	return line, rest, nil
}

// check returns an error if the program has printed more than maxPrinted bytes, unless p discards them.
func (p *printed) check() error {
	out, err := p.stdout.Stat()
	if err != nil {
		return err
	}
	errs, err := p.stderr.Stat()
	if err != nil {
		return err
	}
	if out.Size()+errs.Size() <= maxPrinted {
		return nil
	}
	if p.discards && errs.Size() > out.Size() {
		return startOver(p.stderr)
	}
	if p.discards {
		return startOver(p.stdout)
	}
	most, discard := "stdout", ">/dev/null"
	if errs.Size() > out.Size() {
		most, discard = "stderr", "2>/dev/null"
	}
	why := fmt.Sprintf("it printed more than %d MB, most of it to %s. Have it print less", maxPrinted>>20, most)
	if most == "stderr" || p.isResult == nil {
		why += ", or start it with sh -c 'exec PROGRAM " + discard + "'"
	}
	return &programError{why}
}

// startOver empties a file to which the program writes. The program shares the file's offset, so it continues at the beginning.
func startOver(file *os.File) error {
	if _, err := file.Seek(0, io.SeekStart); err != nil {
		return err
	}
	if err := file.Truncate(0); err != nil {
		return err
	}
	_, err := file.WriteString("\n[oncelog left out the earlier output]\n")
	return err
}

// newResult reports whether the program has printed a result line to stdout since the last call. Other lines are
// ignored, because many programs print while they are idle.
func (p *printed) newResult() (found bool, err error) {
	if p.isResult == nil {
		return false, nil
	}
	info, err := p.stdout.Stat()
	if err != nil {
		return false, err
	}
	text := make([]byte, min(info.Size()-p.read, maxLine))
	n, err := p.stdout.ReadAt(text, p.read)
	if err != nil && !errors.Is(err, io.EOF) {
		return false, err
	}
	whole := bytes.LastIndexByte(text[:n], '\n') + 1
	if whole == 0 && n == maxLine {
		whole = n
	}
	p.read += int64(whole)
	for line := range bytes.Lines(text[:whole]) {
		if len(bytes.TrimSpace(line)) > 0 && p.isResult(string(line)) {
			p.worked = time.Now()
			return true, nil
		}
	}
	return false, nil
}

// close closes the stdout and stderr files, after shortening them to maxKept and masking passwords. They are kept whole
// until now so that all results can be found.
func (p *printed) close() error {
	var errs []error
	for name, file := range map[string]*os.File{verdict.StdoutFile: p.stdout, verdict.StderrFile: p.stderr} {
		switch {
		case file == nil:
		case len(p.secrets) == 0:
			errs = append(errs, shorten(file, maxKept), file.Close())
		default:
			errs = append(errs, p.storeMasked(file, name), file.Close())
			if !removesOpenFiles {
				errs = append(errs, os.Remove(file.Name()))
			}
		}
	}
	return errors.Join(errs...)
}

func (p *printed) storeMasked(temporary *os.File, name string) error {
	text, err := p.text(temporary)
	if err != nil {
		return err
	}
	file, err := os.Create(filepath.Join(p.dir, name))
	if err != nil {
		return err
	}
	_, err = file.Write(text)
	return errors.Join(err, shorten(file, maxKept), file.Close())
}

// shorten cuts the middle out of a file that is longer than keep bytes, and inserts a note with the number of omitted bytes.
func shorten(file *os.File, keep int64) error {
	info, err := file.Stat()
	if err != nil || info.Size() <= keep {
		return err
	}
	half := keep / 2
	end := make([]byte, half)
	if _, err := file.ReadAt(end, info.Size()-half); err != nil {
		return err
	}
	if err := file.Truncate(half); err != nil {
		return err
	}
	note := fmt.Sprintf("\n[oncelog left out %d bytes here]\n", info.Size()-2*half)
	_, err = file.WriteAt(append([]byte(note), end...), half)
	return err
}
