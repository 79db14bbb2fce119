package control

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"net/http"
	"os"
	"time"

	"github.com/spf13/cobra"

	"github.com/oncelog/oncelog/cmd/oncelog/internal/cli"
	"github.com/oncelog/oncelog/cmd/oncelog/internal/serve"
	"github.com/oncelog/oncelog/internal/shell"
	"github.com/oncelog/oncelog/testkit/service"
)

// reportTime limits each request with which oncelog run reports to the broker.
const reportTime = 30 * time.Second

type runFlags struct {
	cli.ControlFlags
	command    service.Command
	untilEOF   bool
	ownSession bool
}

// RunCommand returns the command "oncelog run".
func RunCommand(a *cli.App) *cobra.Command {
	var f runFlags
	cmd := &cobra.Command{
		Use:   "run [flags] -- PROGRAM [ARGUMENT...]",
		Short: "Run your service so that a test can crash it",
		Long: `Start your service against a broker of oncelog dev, and keep it until this command or the broker
ends. The test packages use this command for their method run.

The service gets the broker's address in KAFKA_BOOTSTRAP_SERVERS and in other usual
variables, and in place of {brokers} in its arguments and in --env. Its output goes to standard
error. The command prints one line when the service has been started.

A rule with then=crash kills the service and its children at a request, and starts it again. The
waits of the HTTP API, and oncelog wait idle, allow 300 s for each start. They fail at once if the
service has ended by itself.`,
		Example: `  oncelog run -- python service.py
  oncelog run -b localhost:9192 --env APP_KAFKA={brokers} --dir billing -- java -jar billing.jar
  oncelog fault add lose-response api=Produce topic=receipts then=crash`,
		Args: cli.AtLeastOne("PROGRAM"),
		RunE: func(cmd *cobra.Command, args []string) error {
			f.command.Args = args
			f.command.Env = withValues(f.command.Env)
			return run(cmd.Context(), a, &f)
		},
	}
	flags := cmd.Flags()
	flags.SetInterspersed(false)
	flags.StringVarP(&f.Address, "console", "b", cli.DefaultConsole, "address of the console or of the broker, host:port")
	f.TokenFlag.On(cmd, "that the console needs beyond its own machine")
	flags.StringArrayVar(&f.command.Env, "env", nil,
		"one more variable for the service: NAME=VALUE, or NAME for its present value, which the process list then does not show (repeat)")
	flags.StringVar(&f.command.Dir, "dir", "", "the directory in which the service runs (default: the present one)")
	flags.BoolVar(&f.untilEOF, "until-eof", false, "end when standard input ends, as it does when the program that started this one dies")
	flags.BoolVar(&f.ownSession, "new-session", false, "leave the terminal's process group; for the package for Java, which cannot ask for that")
	flags.Lookup("new-session").Hidden = true
	a.FormatFlag(cmd)
	return cmd
}

// withValues returns the variables of --env, with the present value for each that is set and has only its name.
func withValues(variables []string) (all []string) {
	for _, variable := range variables {
		value, isSet := os.LookupEnv(variable)
		if isSet {
			variable += "=" + value
		}
		all = append(all, variable)
	}
	return all
}

// A runLine is the one line that oncelog run -o json prints, so that a test can tell a failed start from a slow one.
type runLine struct {
	Started bool   `json:"started"`
	Error   string `json:"error,omitempty"`
}

// run owns the service until ctx ends, or the broker does.
func run(ctx context.Context, a *cli.App, f *runFlags) error {
	if f.ownSession {
		serve.NewSession()
	}
	if f.untilEOF {
		ctx, _ = serve.CancelAtEOF(ctx, a)
	}
	link, err := attach(ctx, f)
	if err != nil {
		return errors.Join(err, printStart(a, err))
	}
	defer link.close()
	owner, err := service.Launch(f.command, link.at, a.Err)
	if err != nil {
		return errors.Join(cli.Usage("%w", err), link.detach(ctx), printStart(a, err))
	}
	isFirst := true
	err = owner.Obey(ctx, link.orders, func(status service.Status) error {
		err := link.request(ctx, http.MethodPut, status)
		if isFirst { // only now do the waits know that it runs
			isFirst = false
			return errors.Join(err, printStart(a, err))
		}
		return err
	})
	return errors.Join(err, link.detach(ctx))
}

// printStart prints the result of the start. For people, the error is printed as that of the command.
func printStart(a *cli.App, failure error) error {
	switch {
	case a.Format == "json" && failure != nil:
		return json.NewEncoder(a.Out).Encode(runLine{Error: failure.Error()})
	case a.Format == "json":
		return json.NewEncoder(a.Out).Encode(runLine{Started: true})
	case failure != nil:
		return nil
	}
	_, err := fmt.Fprintln(a.Out, "The service has been started. Ctrl-C ends it.")
	return err
}

// A serviceLink is the connection on which a broker gives its orders. The broker knows the service while that is open.
type serviceLink struct {
	flags  *runFlags
	id     string
	at     service.Addresses
	orders chan service.Order // closed when the connection has ended
	ended  chan struct{}      // likewise
	cancel context.CancelFunc // ends the connection
}

// attach connects to the broker. The connection outlasts ctx, so that the service ends before the broker cleans up after it.
func attach(ctx context.Context, f *runFlags) (*serviceLink, error) {
	body, err := json.Marshal(service.NewProgram{Name: shell.Quote(f.command.Args...)})
	if err != nil {
		return nil, err
	}
	lasting, cancel := context.WithCancel(context.WithoutCancel(ctx))
	connecting, stopConnecting := context.WithTimeout(ctx, reportTime)
	defer stopConnecting()
	defer context.AfterFunc(connecting, cancel)()
	response, err := f.RequestPage(lasting, http.MethodPost, "/api/services", body)
	if err != nil {
		cancel()
		return nil, err
	}
	lines := json.NewDecoder(response.Body)
	var first service.Message
	err = lines.Decode(&first)
	if err != nil || first.Addresses == nil {
		cancel()
		return nil, errors.Join(fmt.Errorf("the program at %s is not a broker's console", f.Address), err, response.Body.Close())
	}
	link := &serviceLink{
		flags: f, id: first.ID, at: *first.Addresses, orders: make(chan service.Order), ended: make(chan struct{}), cancel: cancel,
	}
	go func() {
		defer close(link.orders)
		defer close(link.ended)
		defer response.Body.Close()
		for message := new(service.Message); lines.Decode(message) == nil; {
			select {
			case link.orders <- message.Do:
			case <-lasting.Done():
			}
		}
	}()
	return link, nil
}

// request sends a request about the service. It is no error if the broker has ended, because the service then ends too.
func (l *serviceLink) request(ctx context.Context, method string, value any) error {
	ctx, cancel := context.WithTimeout(context.WithoutCancel(ctx), reportTime)
	defer cancel()
	body, err := json.Marshal(value)
	if err != nil {
		return err
	}
	response, err := l.flags.RequestPage(ctx, method, "/api/services/"+l.id, body)
	if err == nil {
		return response.Body.Close()
	}
	select {
	case <-l.ended:
		return nil
	case <-time.After(time.Second): // the end of a broker reaches its connections one after the other
		return err
	}
}

// detach lets the broker clean up after the service, so that this command ends only when the next test can begin.
func (l *serviceLink) detach(ctx context.Context) error {
	return l.request(ctx, http.MethodDelete, struct{}{})
}

func (l *serviceLink) close() {
	l.cancel()
	<-l.ended
}
