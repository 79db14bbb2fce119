package cli

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"net/http"
	"net/url"
	"os"
	"path/filepath"

	"github.com/oncelog/oncelog/cmd/oncelog/internal/local"
)

// SendAct sends act to the control endpoint of the oncelog dev process that file describes, and returns the resulting
// state of the cluster. If act.Do is empty, it only reads the state.
func SendAct(ctx context.Context, file local.Control, act local.Act) (now local.Now, err error) {
	method, body := http.MethodGet, []byte(nil)
	if act.Do != "" {
		if body, err = json.Marshal(act); err != nil {
			return now, err
		}
		method = http.MethodPost
	}
	// A killed process leaves its file behind, and another process may have its port now.
	if err := confirmID(ctx, file.Control, file.PageID); errors.Is(err, errNoPage) {
		return now, Failed(ExitUnreachable, "process %d of oncelog dev does not respond: %w", file.PID, err)
	} else if err != nil {
		return now, Failed(ExitFailed, "the cluster of this directory is not running: %w", err)
	}
	target := "?" + url.Values{local.ClusterParameter: {file.ClusterID}}.Encode()
	response, err := Page{Address: file.Control, Token: file.Token}.Do(ctx, method, target, body)
	if err != nil {
		return now, Failed(ExitUnreachable, "process %d of oncelog dev does not respond: %w", file.PID, err)
	}
	if response.StatusCode == http.StatusUnauthorized {
		defer response.Body.Close()
		return now, Failed(ExitFailed, "the cluster of this directory is not running: "+
			"its port now belongs to a process that refuses the token in %s", local.ControlFile)
	}
	if err := responseError(response); err != nil {
		return now, err
	}
	err = DecodeResponse(response, &now)
	return now, err
}

// ReadClusterFile reads the control file of the dev cluster in dir.
func ReadClusterFile(dir string) (f local.Control, err error) {
	name := filepath.Join(dir, local.ControlFile)
	text, err := os.ReadFile(name)
	if err != nil {
		return f, Usage("--dir is not the directory of a running cluster whose brokers can be killed or paused: "+
			"oncelog dev needs --faults or --processes for that: %w", err)
	}
	if err := json.Unmarshal(text, &f); err != nil {
		return f, fmt.Errorf("%s: %w", name, err)
	}
	return f, nil
}
