package cli

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"net/http"
	"strings"

	"github.com/spf13/cobra"

	"github.com/oncelog/oncelog/broker/proxy"
)

// ResetSetting is the setting that allows oncelog reset to delete everything.
const ResetSetting = "oncelog.reset.enable"

// ControlFlags holds the address and the token of a proxy's control port or a console page.
type ControlFlags struct {
	Address string
	TokenFlag
}

// The addresses that fault commands try, in order, if none is given: a proxy's --control as its help suggests it, and
// the console port of dev --faults.
const (
	DefaultControl = "127.0.0.1:19091"
	DefaultConsole = "localhost:10092"
)

// TokenOfControl completes the help of --token-file for a control port.
const TokenOfControl = "of --control"

// On adds --control and --token-file to cmd and its subcommands.
func (f *ControlFlags) On(cmd *cobra.Command) {
	flags := cmd.PersistentFlags()
	flags.StringVarP(&f.Address, "control", "b", "", "where to send rules: a proxy or its --control, "+
		"or a broker of oncelog dev --faults or its console (default: "+DefaultControl+", then "+DefaultConsole+")")
	f.TokenFlag.On(cmd, TokenOfControl)
}

// AddRule sends a fault rule, in the syntax of fault.Parse, to the control endpoint and returns the added rule with its id.
func (f *ControlFlags) AddRule(ctx context.Context, line string) (added proxy.NewRule, err error) {
	body, err := json.Marshal(proxy.NewRule{Rule: line})
	if err != nil {
		return added, err
	}
	err = f.Request(ctx, http.MethodPost, "/api/faults", body, &added)
	return added, err
}

// Open sends one HTTP request to the fault-control endpoint, trying the default addresses if none was given. An error
// status is returned as an error; otherwise the caller must close the response body.
func (f *ControlFlags) Open(ctx context.Context, method, path string, body []byte) (response *http.Response, err error) {
	token, err := f.Token()
	if err != nil {
		return nil, err
	}
	addresses := []string{f.Address}
	if f.Address == "" {
		addresses = []string{DefaultControl, DefaultConsole}
		for _, f.Address = range addresses {
			response, err = Page{Address: f.Address, Token: token}.Do(ctx, method, path, body)
			if err == nil || ctx.Err() != nil {
				break
			}
		}
	} else {
		response, err = f.send(ctx, true, token, method, path, body)
	}
	var wrong *exitError
	switch {
	case ctx.Err() != nil:
		return nil, ctx.Err()
	case errors.As(err, &wrong):
		return nil, fmt.Errorf("--control: %w", err)
	case err != nil:
		return nil, Failed(ExitUnreachable, "no fault-control endpoint at %s: start oncelog dev --faults or oncelog proxy --control %s, "+
			"or pass the address of the console with -b: %w", strings.Join(addresses, " or "), DefaultControl, err)
	}
	return response, responseError(response)
}

// send sends one HTTP request to the address that the user named. If that is a broker's address, this request and later
// ones go to the broker's console page instead. If control is set, they go to the control port of a proxy in front of
// the broker, if there is one.
func (f *ControlFlags) send(ctx context.Context, control bool, token, method, path string, body []byte) (*http.Response, error) {
	response, err := Page{Address: f.Address, Token: token}.Do(ctx, method, path, body)
	var wrong *exitError
	if err == nil || ctx.Err() != nil || errors.As(err, &wrong) {
		return response, err
	}
	page, errBroker := FindPage(ctx, f.Address, control)
	if isDialError(errBroker) {
		return nil, withoutAddress(err) // nothing listens there
	}
	if errBroker != nil {
		return nil, errBroker
	}
	f.Address = page
	return Page{Address: page, Token: token}.Do(ctx, method, path, body)
}

// Request sends one HTTP request to the fault-control endpoint and decodes the JSON response into the value that into points to.
func (f *ControlFlags) Request(ctx context.Context, method, path string, body []byte, into any) error {
	response, err := f.Open(ctx, method, path, body)
	if err != nil {
		return err
	}
	return DecodeResponse(response, into)
}

// RequestPage sends an HTTP request to the console page for an operation that oncelog.reset.enable allows. The address
// may also be a broker's, as for other commands. An error status is returned as an error.
func (f *ControlFlags) RequestPage(ctx context.Context, method, path string, body []byte) (*http.Response, error) {
	token, err := f.Token()
	if err != nil {
		return nil, err
	}
	response, err := f.send(ctx, false, token, method, path, body)
	var wrong *exitError
	switch {
	case errors.As(err, &wrong):
		return nil, fmt.Errorf("--console: %w", err)
	case err != nil:
		return nil, Failed(ExitUnreachable, "found no console for %s: start oncelog dev, or pass the address of its console with -b: %w",
			f.Address, err)
	}
	if response.StatusCode == http.StatusNotFound && !strings.HasPrefix(response.Header.Get("Content-Type"), "application/json") {
		return nil, errors.Join(response.Body.Close(), Failed(ExitFailed,
			"the broker at %s does not allow this: use a broker of oncelog dev, or start this one with --set %s=true", f.Address, ResetSetting))
	}
	return response, responseError(response)
}
