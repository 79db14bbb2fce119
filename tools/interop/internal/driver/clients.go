package driver

import (
	"cmp"
	"context"
	"fmt"
	"os"
	"os/exec"
	"path"
	"path/filepath"
	"slices"
	"strings"
)

// A Client is a version of a library in clients.txt.
type Client struct {
	Language, Name, Version string
	Protocol                string
	Command                 []string
	Facts                   map[string]string // by the names of knownFacts
	NewGroups               bool              // it uses group.protocol=consumer

	lockFile string
}

// knownFacts are the facts that clients.txt can state about a client.
var knownFacts = []string{
	"title",             // if it differs from the name
	"acks",              // the default
	"idempotence",       // the default
	"isolation",         // the default
	"new-groups",        // it has the group protocol of KIP-848
	"share-groups",      // it has the groups of KIP-932
	"only-groups",       // it cannot read without a group
	"no-patterns",       // it cannot subscribe with a regular expression
	"no-seek",           // a member of a group cannot seek
	"no-pause",          // it cannot pause fetching
	"no-idempotence",    // nor has it transactions
	"no-group-metadata", // a transaction's offsets do not name the member (KIP-447), so it needs an id for each input partition
	"no-revoke-commit",  // a rebalance listener cannot commit the position of a closing consumer and wait for that
	"no-fetch-epoch",    // in a KIP-848 group, its OffsetFetch names no member and no epoch, so it cannot get STALE_MEMBER_EPOCH
	"unordered",         // concurrent sends are independent calls, which have no order
	"classic-pipelines", // its offsets in transactions fail in a KIP-848 group, also on Kafka
	"rewinds",           // after an abort, its consumer returns to the committed offsets
	"breaks-on-aborts",  // it fails on aborted input without a fault, which would hide the effect of a fault
	"no-explanations",   // ../../explanations does not run it
	"no-defaults",       // its adapter lacks Settings.Defaults, so ../../idle does not run it
	"never-gives-up",    // it keeps a connection after a request's timeout
	"optional",          // it has native code, and is left out where that cannot be installed
}

// Has reports whether clients.txt states a fact about the client. It panics if no such fact exists.
func (c Client) Has(fact string) bool {
	if !slices.Contains(knownFacts, fact) {
		panic("unknown fact: " + fact)
	}
	_, stated := c.Facts[fact]
	return stated
}

// ReadClients reads clients.txt in dir. A client with new-groups is followed by a copy with NewGroups.
func ReadClients(dir string) (clients []Client, err error) {
	text, err := os.ReadFile(filepath.Join(dir, "clients.txt"))
	if err != nil {
		return nil, err
	}
	for entry := range strings.Lines(strings.ReplaceAll(string(text), "\n ", ",")) {
		if strings.HasPrefix(entry, "#") || entry == "\n" {
			continue
		}
		c, err := parseClient(entry)
		if err != nil {
			return nil, fmt.Errorf("clients.txt: %w", err)
		}
		pins, err := os.ReadFile(filepath.Join(dir, c.lockFile))
		if err != nil {
			return nil, err
		}
		if !strings.Contains(string(pins), c.Version) {
			return nil, fmt.Errorf("clients.txt has %s, but %s does not", c.Title(), c.lockFile)
		}
		clients = append(clients, c)
		if c.NewGroups = c.Has("new-groups"); c.NewGroups {
			clients = append(clients, c)
		}
	}
	return clients, nil
}

func parseClient(entry string) (Client, error) {
	parts := strings.Split(entry, ",")
	words := strings.Fields(parts[0])
	if len(words) < 5 {
		return Client{}, fmt.Errorf("the line %q has no command", parts[0])
	}
	c := Client{Name: words[0], Version: words[1], Protocol: words[2], lockFile: words[3], Command: words[4:]}
	c.Language, _, _ = strings.Cut(c.directory(), "/")
	c.Facts = map[string]string{"title": c.Name}
	for _, fact := range parts[1:] {
		name, value, _ := strings.Cut(strings.TrimSpace(fact), "=")
		if !slices.Contains(knownFacts, name) {
			return c, fmt.Errorf("the fact %q of %s must be one of %s", name, c.Name, strings.Join(knownFacts, ", "))
		}
		c.Facts[name] = value
	}
	return c, nil
}

// directory returns the argument of ../../install for the client.
func (c Client) directory() string {
	if c.Name == "java" {
		return c.Name
	}
	return path.Dir(c.lockFile)
}

// Title returns the name and the version.
func (c Client) Title() string { return c.Name + " " + c.Version }

// Dir is the directory of the clients, relative to tools.
const Dir = "interop"

// inInterop returns a command that runs with the libraries that ../../install has installed.
func inInterop(ctx context.Context, args ...string) *exec.Cmd {
	cache := filepath.Join(cmp.Or(os.Getenv("XDG_CACHE_HOME"), filepath.Join(os.Getenv("HOME"), ".cache")), "oncelog-interop")
	cmd := exec.CommandContext(ctx, "env", args...) // env searches the new PATH
	cmd.Dir = Dir
	modules := fmt.Sprintf("%s/node_modules:%[1]s/confluent/node_modules:%[1]s/platformatic/node_modules", cache+"/js")
	cmd.Env = append(cmd.Environ(), "CACHE="+cache, "NODE_PATH="+modules, "PYTHONDONTWRITEBYTECODE=1", "LOGIN=",
		"NODE_COMPILE_CACHE="+cache+"/js/compiled", "PATH="+cache+"/bin:"+cache+"/python/bin:"+os.Getenv("PATH"))
	return cmd
}

// Output runs a command in the directory and the environment of the adapters, and returns its standard output.
func Output(ctx context.Context, args ...string) (string, error) {
	cmd := inInterop(ctx, args...)
	cmd.Stderr = os.Stderr
	out, err := cmd.Output()
	return string(out), err
}

// Install installs the libraries of the clients. It returns the names of the optional ones that it could not install.
func Install(ctx context.Context, clients []Client) (missing []string, err error) {
	tried := map[string]bool{}
	for _, c := range clients {
		if tried[c.directory()] {
			continue
		}
		tried[c.directory()] = true
		if _, err := Output(ctx, "./install", c.directory()); err != nil {
			hasOthers := slices.ContainsFunc(clients, func(other Client) bool { return !other.Has("optional") })
			if !c.Has("optional") || !hasOthers {
				return nil, fmt.Errorf("install %s: %w", c.Title(), err)
			}
			fmt.Fprintf(os.Stderr, "%s is NOT CHECKED, because it could not be installed: %v\n", c.Title(), err)
			missing = append(missing, c.Name)
		}
	}
	return missing, nil
}
