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
	Version string `json:"version,omitempty"` // "" if unknown
}

// A remedy is a change that fixes a mistake. Each client has its own wording for it.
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

// advice returns the text that tells users of one client library how to apply the fix r, or "" if there is none. writes
// selects the variant for programs that write to topics.
func (w words) advice(r remedy, writes bool) string {
	if writes {
		return alternatives().ReplaceAllString(w[r], "$1")
	}
	return alternatives().ReplaceAllString(w[r], "$2")
}

// A knownClient is a library or framework that is recognized by the regular expression signs.
type knownClient struct {
	name, signs string
	words       words
}

// clientWords returns the advice texts, by remedy, that are specific to the named Kafka client library, or nil if it is unknown.
func clientWords(client string) words {
	for _, c := range knownClients {
		if c.name == client {
			return c.words
		}
	}
	return nil
}

// recognize identifies the program's Kafka client from the text shown (its requests, arguments and output), or else
// from its linked libraries, which it may not all use. It returns the zero Client if nothing matches.
func recognize(shown, libraries string) Client {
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

// versionIn returns the first non-empty capture group of the regular expression matches in signs, which is the client's
// version, or "".
func versionIn(signs [][]string) string {
	for _, groups := range signs {
		if version := cmp.Or(groups[1:]...); version != "" {
			return version
		}
	}
	return ""
}

const (
	// maxSigns limits the number of client signs that are kept. A program may have a new client.id for each connection.
	maxSigns = 100
	// maxShown limits the bytes of stdout and of stderr that are searched. Frameworks print their name when they start.
	maxShown = 256 << 10
)

// signLocked records the line "what value", such as "client.id billing", from which recognize identifies the client
// library. It ignores duplicates, and lines beyond maxSigns.
func (t *traffic) signLocked(what, value string) {
	sign := what + " " + value
	if len(t.signs) < maxSigns && !slices.Contains(t.signs, sign) {
		t.signs = append(t.signs, sign)
	}
}

// clientHints returns the text from which the program's client library is recognized: the identifiers in its requests,
// its arguments, and the beginning of its output.
func (t *trial) clientHints() (string, error) {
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

// goProgram returns the build information of the first Go executable in command, which may be a shell line, or nil if
// there is none.
func goProgram(command []string) *buildinfo.BuildInfo {
	for _, word := range strings.Fields(strings.Join(command, " ")) {
		file, err := exec.LookPath(word)
		if err != nil {
			continue // it is not a program, or is in the directory of each run
		}
		if info, err := buildinfo.ReadFile(file); err == nil { // else it is in another language
			return info
		}
	}
	return nil
}

// libraries returns a line "library PATH VERSION" for each module of a Go program, or "" if info is nil. It is needed
// because some clients send no name: kafka-go's Writer has an empty client.id.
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
