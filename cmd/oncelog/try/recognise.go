package try

import (
	"cmp"
	"debug/buildinfo"
	"errors"
	"fmt"
	"io"
	"os"
	"os/exec"
	"regexp"
	"slices"
	"strings"

	"github.com/oncelog/oncelog/protocol/lazy"
)

// A Client is the library or framework through which a program reads and writes records.
type Client struct {
	Name    string `json:"name"`
	Version string `json:"version,omitempty"` // "": it does not say
}

// A remedy is what a program must do otherwise. Each client has its own words for it.
type remedy int

const (
	waitForWork   remedy = iota + 1 // commit an offset when its work is done, and not before
	commitOffsets                   // commit them at all
	checkSends
	waitForAcks
	joinGroup
	startAtBeginning
	useIdempotence
	updateClient // whose idempotent producer reuses sequences
	useTransaction
	addOffsets
	keepTxid
	readOnlyCommitted
	finishRevoked
	ackAfterWork // of records that a share group delivers
	releaseFailed
	renewLocks
)

// words are the settings and calls that a client has for remedies.
type words map[remedy]string

// alternatives are the parts of a remedy that differ for programs that write to topics, and for others.
var alternatives = lazy.Regexp(`<([^|>]*)\|([^|>]*)>`)

// say gives the words for a remedy; "" if the client has none of its own.
func (w words) say(r remedy, writes bool) string {
	if writes {
		return alternatives().ReplaceAllString(w[r], "$1")
	}
	return alternatives().ReplaceAllString(w[r], "$2")
}

// A knownClient is recognised by its signs.
type knownClient struct {
	name, signs string
	words       words
}

// clientWords finds the words of a client. One that is not known has none.
func clientWords(client string) words {
	for _, c := range knownClients {
		if c.name == client {
			return c.words
		}
	}
	return nil
}

// recognise finds the client by the lines that a program shows, or else by its libraries: it may not use them all. It
// gives the zero value for none.
func recognise(shown, libraries string) Client {
	for _, text := range []string{shown, libraries} {
		for _, c := range knownClients {
			signs := regexp.MustCompile("(?m)" + c.signs)
			if signs.MatchString(text) {
				return Client{c.name, versionIn(signs.FindAllStringSubmatch(shown+"\n"+libraries, -1))}
			}
		}
	}
	if found := regexp.MustCompile(`(?m)^software (\S+) (\S*)`).FindStringSubmatch(shown); found != nil {
		return Client{found[1], found[2]}
	}
	return Client{}
}

// versionIn finds the first sign that has a version.
func versionIn(signs [][]string) string {
	for _, groups := range signs {
		if version := cmp.Or(groups[1:]...); version != "" {
			return version
		}
	}
	return ""
}

const (
	// maxSigns is how many signs of clients are kept. A program may have a new client.id for each connection.
	maxSigns = 100
	// maxShown is how much of each output is searched. Frameworks name themselves when they start.
	maxShown = 256 << 10
)

// signLocked notes what a request says about the client that sent it, as a line for recognise.
func (t *traffic) signLocked(what, value string) {
	sign := what + " " + value
	if len(t.signs) < maxSigns && !slices.Contains(t.signs, sign) {
		t.signs = append(t.signs, sign)
	}
}

// shows has what may name the program's client: what it sent, its arguments, and what it printed first.
func (t *trial) shows() (string, error) {
	t.cluster.traffic.mu.Lock()
	lines := slices.Clone(t.cluster.traffic.signs)
	t.cluster.traffic.mu.Unlock()
	lines = append(lines, t.settings.Program...)
	var errs []error
	for _, file := range []*os.File{t.printed.stdout, t.printed.stderr} {
		text, err := io.ReadAll(io.NewSectionReader(file, 0, maxShown))
		errs = append(errs, err)
		lines = append(lines, string(text))
	}
	return strings.Join(lines, "\n"), errors.Join(errs...)
}

// goProgram finds the first Go program in a command, which may be a line for the shell; nil: there is none.
func goProgram(command []string) *buildinfo.BuildInfo {
	for _, word := range strings.Fields(strings.Join(command, " ")) {
		file, err := exec.LookPath(word)
		if err != nil {
			continue // it is no program, or is in the folder of each run
		}
		if info, err := buildinfo.ReadFile(file); err == nil { // else it is in another language
			return info
		}
	}
	return nil
}

// libraries lists the modules of a Go program. Some clients send no name: kafka-go's Writer has an empty client.id.
func libraries(info *buildinfo.BuildInfo) string {
	if info == nil {
		return ""
	}
	var lines []string
	for _, module := range info.Deps {
		lines = append(lines, fmt.Sprintf("library %s %s", module.Path, module.Version))
	}
	return strings.Join(lines, "\n")
}
