package main

import (
	"bytes"
	"cmp"
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"net/http"
	"net/url"
	"strconv"
	"strings"
	"time"

	"github.com/spf13/cobra"

	"github.com/oncelog/oncelog/broker/fault"
	"github.com/oncelog/oncelog/broker/proxy"
)

// controlFlags holds the address and the token of a proxy's control port or a console page.
type controlFlags struct {
	address string
	tokenFlag
}

// The addresses that fault commands try, in order, if none is given: a proxy's --control as its help suggests it, and
// the console port of dev --faults.
const (
	defaultControl = "127.0.0.1:19091"
	defaultConsole = "localhost:10092"
)

const tokenOfControl = "of --control"

func (f *controlFlags) on(cmd *cobra.Command) {
	flags := cmd.PersistentFlags()
	flags.StringVarP(&f.address, "control", "b", "", "where to send rules: a proxy or its --control, or a broker of oncelog dev --faults or its page (default: "+defaultControl+", then "+defaultConsole+")")
	f.tokenFlag.on(cmd, tokenOfControl)
}

func (a *app) faultCommand() *cobra.Command {
	var f controlFlags
	cmd := &cobra.Command{
		Use:   "fault",
		Short: "Inject faults into requests, transactions and brokers",
		Long:  "Inject faults by rules. This needs oncelog dev --faults, or a proxy with --control.\n\n" + rulesHelp,
	}
	f.on(cmd)
	a.formatFlag(cmd)
	cmd.AddCommand(
		a.addFaultCommand(&f),
		&cobra.Command{Use: "list", Short: "List the rules, and how often each has hit",
			RunE: func(cmd *cobra.Command, _ []string) error {
				return a.listFaults(cmd.Context(), &f, http.MethodGet, "/api/faults")
			}},
		&cobra.Command{Use: "remove ID", Short: "Remove a rule",
			RunE: func(cmd *cobra.Command, args []string) error {
				return a.listFaults(cmd.Context(), &f, http.MethodDelete, "/api/faults/"+url.PathEscape(args[0]))
			}},
		&cobra.Command{Use: "next ID", Short: "Release the longest held request, or end a lasting fault",
			RunE: func(cmd *cobra.Command, args []string) error {
				return a.listFaults(cmd.Context(), &f, http.MethodPost, "/api/faults/"+url.PathEscape(args[0])+"/next")
			}},
		&cobra.Command{Use: "clear", Short: "Remove all rules, and end their lasting faults",
			RunE: func(cmd *cobra.Command, _ []string) error {
				return a.listFaults(cmd.Context(), &f, http.MethodDelete, "/api/faults")
			}},
		a.hitsCommand(&f),
	)
	return cmd
}

func (a *app) addFaultCommand(f *controlFlags) *cobra.Command {
	var file string
	cmd := &cobra.Command{
		Use: "add RULE...", Short: "Add a rule, or the rules of a file, and print their ids", Args: cobra.ArbitraryArgs,
		Example: "  oncelog fault add lose-answer api=Produce topic=orders\n  oncelog fault add --file rules.txt",
		RunE: func(cmd *cobra.Command, args []string) error {
			if (len(args) == 0) == (file == "") {
				return usage("pass either a rule or --file; see oncelog fault --help")
			}
			if file == "" {
				rule, err := fault.Parse(lineOf(args))
				if err != nil {
					return usage("%w", err)
				}
				return a.addFault(cmd.Context(), f, rule)
			}
			rules, err := readRules("--file", file)
			for _, rule := range rules {
				if err == nil {
					err = a.addFault(cmd.Context(), f, rule)
				}
			}
			return err
		},
	}
	cmd.Flags().StringVar(&file, "file", "", "file of rules, one a line, or a JSON array of objects")
	return cmd
}

// lineOf joins command-line arguments into one line of rule text, and restores the quotes that the shell removed from
// values with spaces.
func lineOf(args []string) string {
	if len(args) == 1 {
		return args[0]
	}
	words := make([]string, 0, len(args))
	for _, word := range args {
		if name, value, found := strings.Cut(word, "="); found && strings.ContainsAny(value, " \t") && value[0] != '"' {
			word = name + "=" + strconv.Quote(value)
		}
		words = append(words, word)
	}
	return strings.Join(words, " ")
}

func (a *app) hitsCommand(f *controlFlags) *cobra.Command {
	var wait int64
	var timeout time.Duration
	cmd := &cobra.Command{
		Use: "hits [ID]", Short: "Show which requests the rules have hit, and the results", Args: cobra.MaximumNArgs(1),
		RunE: func(cmd *cobra.Command, args []string) error {
			path := "/api/hits"
			if len(args) == 1 {
				path = "/api/faults/" + url.PathEscape(args[0]) + "/hits"
			}
			if wait > 0 {
				if len(args) == 0 {
					return usage("--wait needs the id of a rule")
				}
				path += "?wait=" + strconv.FormatInt(wait, 10) + "&timeout=" + timeout.String()
			}
			return a.printHits(cmd.Context(), f, path)
		},
	}
	cmd.Flags().Int64Var(&wait, "wait", 0, "wait until the rule has hit this many requests")
	cmd.Flags().DurationVar(&timeout, "timeout", 30*time.Second, "stop waiting after this time")
	return cmd
}

// add sends a fault rule, in the syntax of fault.Parse, to the control endpoint and returns the added rule with its id.
func (f *controlFlags) add(ctx context.Context, line string) (added proxy.NewRule, err error) {
	body, err := json.Marshal(proxy.NewRule{Rule: line})
	if err != nil {
		return added, err
	}
	err = f.request(ctx, http.MethodPost, "/api/faults", body, &added)
	return added, err
}

func (a *app) addFault(ctx context.Context, f *controlFlags, rule fault.Rule) error {
	added, err := f.add(ctx, rule.String())
	if err != nil {
		return err
	}
	if a.format == "json" {
		return a.printJSON(added)
	}
	if _, ok := a.out.(*terminal); ok {
		_, err = fmt.Fprintf(a.out, "rule %s: %s\n", added.ID, cmp.Or(added.Outcome, rule.Sentence()))
		return err
	}
	if added.Outcome != "" {
		fmt.Fprintln(a.err, added.Outcome)
	}
	_, err = fmt.Fprintln(a.out, added.ID) // only the id, for scripts
	return err
}

func (a *app) listFaults(ctx context.Context, f *controlFlags, method, path string) error {
	var all proxy.Rules
	if err := f.request(ctx, method, path, nil, &all); err != nil {
		return err
	}
	rows := make([][]string, 0, len(all.Rules))
	for _, r := range all.Rules {
		rows = append(rows, text(r.ID, r.Matched, r.Hits, r.Lasting, r.Line))
	}
	return a.print(all, []string{"ID", "MATCHED", "HITS", "LAST", "RULE"}, rows)
}

func (a *app) printHits(ctx context.Context, f *controlFlags, path string) error {
	var all proxy.Hits
	if err := f.request(ctx, http.MethodGet, path, nil, &all); err != nil {
		return err
	}
	rows := make([][]string, 0, len(all.Hits))
	for _, h := range all.Hits {
		rows = append(rows, text(h.N, h.At.Format("15:04:05.000"), h.RuleID, h.Act, h.Matched, h.API, h.Event.ClientID, h.Event.Node, h.Outcome))
	}
	return a.print(all, []string{"HIT", "TIME", "RULE", "ACT", "MATCH", "API", "CLIENT", "NODE", "OUTCOME"}, rows)
}

// open sends one HTTP request to the fault-control endpoint, trying the default addresses if none was given. An error
// status is returned as an error; otherwise the caller must close the response body.
func (f *controlFlags) open(ctx context.Context, method, path string, body []byte) (response *http.Response, err error) {
	token, err := f.token()
	if err != nil {
		return nil, err
	}
	addresses := []string{f.address}
	if f.address == "" {
		addresses = []string{defaultControl, defaultConsole}
		for _, f.address = range addresses {
			if response, err = sendTo(ctx, f.address, token, method, path, body); err == nil || ctx.Err() != nil {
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
		return nil, failed(exitUnreachable, "no fault-control endpoint at %s: start oncelog dev --faults or oncelog proxy --control %s, or pass the address of the page with -b: %w", strings.Join(addresses, " or "), defaultControl, err)
	}
	return response, responseError(response)
}

// send sends one HTTP request to the address that the user named. If that is a broker's address, this request and later
// ones go to the broker's console page instead. If control is set, they go to the control port of a proxy in front of
// the broker, if there is one.
func (f *controlFlags) send(ctx context.Context, control bool, token, method, path string, body []byte) (*http.Response, error) {
	response, err := sendTo(ctx, f.address, token, method, path, body)
	var wrong *exitError
	if err == nil || ctx.Err() != nil || errors.As(err, &wrong) {
		return response, err
	}
	page, errBroker := pageOfBroker(ctx, f.address, control)
	if isDialError(errBroker) {
		return nil, withoutAddress(err) // nothing listens there
	}
	if errBroker != nil {
		return nil, errBroker
	}
	f.address = page
	return sendTo(ctx, page, token, method, path, body)
}

// sendTo sends one HTTP request to a console page, whose address may have any form that locatePage accepts. If token is
// empty, it uses the token in the address, or the one that this system user's server recorded.
func sendTo(ctx context.Context, address, token, method, path string, body []byte) (*http.Response, error) {
	page, printed, err := locatePage(address)
	if err != nil {
		return nil, err
	}
	request, err := http.NewRequestWithContext(ctx, method, page.String()+path, bytes.NewReader(body))
	if err != nil {
		return nil, usage("%q is not an address, host:port: %w", address, err)
	}
	if token = cmp.Or(token, printed); token == "" {
		request.URL.Host, token = recordedServer(request.URL.Host)
	}
	if token != "" {
		request.Header.Set("Authorization", "Bearer "+token)
	}
	return http.DefaultClient.Do(request)
}

// responseError returns nil if the HTTP status is below 300. Otherwise it closes the body and returns the server's
// message as an error with an exit code.
func responseError(response *http.Response) error {
	if response.StatusCode < 300 {
		return nil
	}
	defer response.Body.Close()
	if response.StatusCode == http.StatusUnauthorized && response.Header.Get("WWW-Authenticate") == "Bearer" {
		return failed(exitFailed, "the server at %s needs the token that it printed when it started: write it to a file, and pass --token-file FILE", response.Request.URL.Host)
	}
	why, err := io.ReadAll(io.LimitReader(response.Body, 64<<10))
	if err != nil {
		return err
	}
	code := exitFailed
	if response.StatusCode == http.StatusBadRequest {
		code = exitUsage
	}
	var body struct{ Error string } // the console's error format
	if json.Unmarshal(why, &body) != nil {
		body.Error = strings.TrimSpace(string(why))
	}
	return failed(code, "%s", body.Error)
}

// request sends one HTTP request to the fault-control endpoint and decodes the JSON response into the value that into points to.
func (f *controlFlags) request(ctx context.Context, method, path string, body []byte, into any) error {
	response, err := f.open(ctx, method, path, body)
	if err != nil {
		return err
	}
	defer response.Body.Close()
	return json.NewDecoder(io.LimitReader(response.Body, 64<<20)).Decode(into)
}
