package local

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"io/fs"
	"net/http"
	"os"
	"path/filepath"
	"strings"
	"time"

	"github.com/oncelog/oncelog/broker/fault"
	"github.com/oncelog/oncelog/internal/exactjson"
	"github.com/oncelog/oncelog/internal/httpaccess"
	"github.com/oncelog/oncelog/internal/iomutex"
)

// ControlFile is the file in a Cluster's data directory from which oncelog cluster learns how to reach it.
const ControlFile = "cluster.json"

// A Control is the content of ControlFile. Only this system user can read it.
type Control struct {
	ClusterID string `json:"cluster_id"`
	Bootstrap string `json:"bootstrap"`
	PID       int    `json:"pid"`     // of the process that started the brokers
	Control   string `json:"control"` // the URL to which an Act is sent
	PageID    string `json:"page_id"` // of the server at Control
	Token     string `json:"token"`   // required by Control; empty if none is
	Now
}

// A Status is one broker as ControlFile and oncelog cluster show it.
type Status struct {
	ID      int32  `json:"node_id"`
	Address string `json:"address"`
	PID     int    `json:"pid,omitempty"`
	State   string `json:"state"`
	Folder  string `json:"log_dirs"`
	HTTP    string `json:"http,omitempty"`
}

// A Now is the current state of a cluster: its brokers, and the links that are cut or slow.
type Now struct {
	Nodes []Status `json:"nodes"`
	Links []string `json:"links"`
	// Warning describes a problem that occurred although the command succeeded.
	Warning string `json:"warning,omitempty"`
}

// An Act is one operation of oncelog cluster on a Cluster, such as kill or cut.
type Act struct {
	Do     string        `json:"do"`
	Node   int32         `json:"node,omitempty"`
	Other  int32         `json:"other,omitempty"` // the far end of a link
	OneWay bool          `json:"one_way,omitempty"`
	Delay  time.Duration `json:"delay,omitempty"`
}

// now returns the current state of the brokers and their links.
func (c *Cluster) now() Now {
	now := Now{Links: c.Brokers.Links()}
	for _, n := range c.Nodes {
		state, pid := c.Brokers.Process(n.ID)
		now.Nodes = append(now.Nodes, Status{n.ID, n.Bootstrap(), pid, state, n.Properties["log.dirs"], n.URL()})
	}
	return now
}

// perform executes an Act: it kills, pauses, resumes, starts, restarts, isolates or rejoins a broker, or cuts, slows or heals links.
func (c *Cluster) perform(ctx context.Context, act Act) error {
	link := func(do func(from, to int32) error) error {
		if err := do(act.Node, act.Other); err != nil || act.OneWay {
			return err
		}
		return do(act.Other, act.Node)
	}
	outages := c.Brokers.Outages()
	begin := func(outage fault.Act) error {
		_, _, err := outages.Begin(c.Brokers, outage, act.Node)
		return err
	}
	switch act.Do {
	case "kill":
		return begin(fault.Kill)
	case "pause":
		return begin(fault.Pause)
	case "resume":
		outages.Forget(fault.Pause, act.Node)
		return c.Brokers.Resume(act.Node)
	case "restart":
		outages.Forget(fault.Pause, act.Node)
		outages.Forget(fault.Kill, act.Node)
		return c.restart(ctx, act.Node)
	case "start":
		outages.Forget(fault.Kill, act.Node)
		return c.Brokers.Start(act.Node)
	case "isolate":
		return begin(fault.Isolate)
	case "rejoin":
		outages.Forget(fault.Isolate, act.Node)
		return c.Brokers.Rejoin(act.Node)
	case "cut":
		return link(c.Brokers.Cut)
	case "slow":
		return link(func(from, to int32) error { return c.Brokers.Slow(from, to, act.Delay) })
	case "heal":
		for _, node := range c.Brokers.Nodes() {
			outages.Forget(fault.Isolate, node)
		}
		return c.Brokers.Heal()
	}
	return fmt.Errorf("unknown cluster command %q", act.Do)
}

// serveTimeout is how long a restart waits for the broker to serve, which requires a majority of the brokers.
const serveTimeout = 20 * time.Second

// restart resumes and terminates a broker if it is running, starts it again, and waits up to serveTimeout until it serves.
func (c *Cluster) restart(ctx context.Context, node int32) error {
	if err := c.Brokers.Resume(node); err != nil {
		return err
	}
	if !c.Brokers.Ended(node) {
		if err := c.Brokers.Terminate(node); err != nil {
			return err
		}
	}
	if err := c.Brokers.Start(node); err != nil {
		return err
	}
	ctx, cancel := context.WithTimeout(ctx, serveTimeout)
	defer cancel()
	err := c.Brokers.AwaitServing(ctx, node)
	if errors.Is(err, context.DeadlineExceeded) && len(c.Nodes) > 1 {
		return fmt.Errorf("broker %d has started, but does not serve yet: it needs a majority of the brokers, and a slow disk delays it. "+
			"Restart others, or reconnect them; oncelog cluster processes shows their state", node)
	}
	return err
}

// maxAct is the maximum size of a request body in bytes.
const maxAct = 64 << 10

// ClusterParameter is the query parameter with the id of the cluster that a request is meant for. After a cluster was
// killed, another may serve at the address in its ControlFile.
const ClusterParameter = "cluster_id"

// Commands returns the HTTP handler behind the oncelog cluster command. POST executes an Act, such as killing a broker;
// both POST and GET respond with the state of the brokers and links as JSON. A request for another cluster id gets
// status 409.
func (c *Cluster) Commands() http.Handler {
	return http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		if id := r.URL.Query().Get(ClusterParameter); id != "" && id != c.ID {
			http.Error(w, "the cluster of this directory is not running: its port now belongs to the cluster in "+c.Dir, http.StatusConflict)
			return
		}
		warning := ""
		if r.Method == http.MethodPost {
			var act Act
			if err := exactjson.DecodeBody(r, maxAct, &act); err != nil {
				http.Error(w, err.Error(), http.StatusBadRequest)
				return
			}
			if act.Delay < 0 {
				http.Error(w, fmt.Sprintf("the delay must not be negative, but it is %v", act.Delay), http.StatusBadRequest)
				return
			}
			err := c.perform(r.Context(), act)
			unwritten := c.Update()
			if err != nil {
				http.Error(w, errors.Join(err, unwritten).Error(), http.StatusConflict)
				return
			}
			if unwritten != nil {
				warning = fmt.Sprintf("the command was done, but %s is out of date: %v", ControlFile, unwritten)
			}
		}
		now := c.now()
		now.Warning = warning
		w.Header().Set("Content-Type", "application/json")
		_ = json.NewEncoder(w).Encode(now) // fails only if the client has disconnected
	})
}

// WithToken returns a handler that passes requests with the token on to h, and rejects others with status 401.
func WithToken(token string, h http.Handler) http.Handler {
	return http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		if httpaccess.Check(r, token) != nil {
			http.Error(w, "this needs the token in "+ControlFile, http.StatusUnauthorized)
			return
		}
		h.ServeHTTP(w, r)
	})
}

// A control keeps ControlFile up to date.
type control struct {
	cluster *Cluster
	path    string        // empty once the file is removed
	fileMu  iomutex.Mutex // held while the file is written or removed
	file    Control       // guarded by fileMu, as is path
}

// Publish writes ControlFile in the data directory, so that oncelog cluster finds the url at which Commands is served,
// and its token. If it fails, the next Update tries again.
func (c *Cluster) Publish(url, token string) error {
	c.control = &control{cluster: c, path: filepath.Join(c.Dir, ControlFile), fileMu: iomutex.New(), file: Control{
		ClusterID: c.ID, Bootstrap: strings.Join(c.Bootstrap(), ","), PID: os.Getpid(), Control: url, PageID: c.PageID, Token: token,
	}}
	return c.control.write()
}

// Update rewrites ControlFile with the current state of the cluster, if that is published.
func (c *Cluster) Update() error {
	if c.control == nil {
		return nil
	}
	return c.control.write()
}

// write replaces the control file atomically with the current state, because another process may be reading it. It does
// nothing after close.
func (c *control) write() error {
	c.fileMu.Lock()
	defer c.fileMu.Unlock()
	if c.path == "" {
		return nil // already removed
	}
	c.file.Now = c.cluster.now()
	text, err := json.MarshalIndent(c.file, "", "  ")
	if err != nil {
		return err
	}
	if err := os.WriteFile(c.path+".new", append(text, '\n'), 0o600); err != nil {
		return fmt.Errorf("write %s: %w", ControlFile, err)
	}
	return os.Rename(c.path+".new", c.path)
}

// close removes the control file, and any temporary file that a failed write has left.
func (c *control) close() error {
	c.fileMu.Lock()
	defer c.fileMu.Unlock()
	path := c.path
	c.path = ""
	var all []error
	for _, name := range []string{path, path + ".new"} {
		if err := os.Remove(name); !errors.Is(err, fs.ErrNotExist) {
			all = append(all, err)
		}
	}
	return errors.Join(all...)
}
