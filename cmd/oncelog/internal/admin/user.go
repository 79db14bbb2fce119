package admin

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"os"
	"slices"
	"strings"

	"github.com/spf13/cobra"
	"github.com/twmb/franz-go/pkg/kadm"
	"golang.org/x/term"

	"github.com/oncelog/oncelog/cmd/oncelog/internal/cli"
	"github.com/oncelog/oncelog/internal/auth"
	"github.com/oncelog/oncelog/internal/textfile"
)

// UserCommand returns the command "oncelog user".
func UserCommand(a *cli.App) *cobra.Command {
	return a.CommandGroup(&cobra.Command{
		Use: "user", Short: "Create, list and delete users that log in with SCRAM",
		Long: `Create, list and delete users that log in with SCRAM-SHA-256 or SCRAM-SHA-512. The cluster
stores them, but not their passwords. Users of PLAIN are in the configuration of each broker.`,
		Example: "  oncelog user create alice < password\n  oncelog user list -o json\n  oncelog user delete alice",
	}, userCreate(a), userList(a), userDelete(a))
}

// SCRAMMechanisms are the mechanisms for which the cluster stores users.
var SCRAMMechanisms = map[string]kadm.ScramMechanism{auth.ScramSHA256: kadm.ScramSha256, auth.ScramSHA512: kadm.ScramSha512}

func userCreate(a *cli.App) *cobra.Command {
	var file string
	var mechanisms []string
	var iterations int32
	cmd := &cobra.Command{
		Use: "create NAME", Short: "Create a user, or change the password",
		Long: "Create a user, or change the password. The command asks for the password, or reads it from the first line of standard input.",
		RunE: func(cmd *cobra.Command, args []string) error {
			for _, name := range mechanisms {
				if _, ok := SCRAMMechanisms[strings.ToUpper(name)]; !ok {
					return cli.Usage("--mechanism must be SCRAM-SHA-256 or SCRAM-SHA-512, not %q", name)
				}
			}
			password, err := awaitPassword(cmd.Context(), a, file)
			if err != nil {
				return err
			}
			return a.Admin(cmd.Context(), func(ctx context.Context, admin *kadm.Client) error {
				if err := StoreUser(ctx, admin, args[0], password, iterations, mechanisms); err != nil {
					return err
				}
				return a.Print(args, []string{"CREATED"}, column(args))
			}, cli.ForChanges())
		},
	}
	f := cmd.Flags()
	f.StringVar(&file, "password-file", "", "file whose first line is the password")
	f.StringSliceVar(&mechanisms, "mechanism", []string{auth.ScramSHA256, auth.ScramSHA512}, "mechanisms with which the user can log in")
	f.Int32Var(&iterations, "iterations", auth.DefaultIterations, "how often the password is hashed, 4096 to 16384")
	return cmd
}

// StoreUser creates or updates a user's SCRAM credential for each of the mechanisms.
func StoreUser(ctx context.Context, admin *kadm.Client, user, password string, iterations int32, mechanisms []string) error {
	for _, name := range mechanisms {
		change := kadm.UpsertSCRAM{User: user, Mechanism: SCRAMMechanisms[strings.ToUpper(name)], Iterations: iterations, Password: password}
		if err := alterUser(ctx, admin, nil, []kadm.UpsertSCRAM{change}); err != nil {
			return cli.RequestFailed("create user %s: %w", user, err)
		}
	}
	return nil
}

// awaitPassword returns the result of newPassword, unless ctx is done first. It then turns the echo
// of a terminal on again.
func awaitPassword(ctx context.Context, a *cli.App, file string) (string, error) {
	restore := func() error { return nil }
	if in, ok := a.In.(*os.File); ok && file == "" && term.IsTerminal(int(in.Fd())) {
		state, err := term.GetState(int(in.Fd()))
		if err != nil {
			return "", cli.Usage("read the password: %w", err)
		}
		restore = func() error { return term.Restore(int(in.Fd()), state) }
	}
	var password string
	err := cli.Interruptible(ctx, func() (err error) {
		password, err = newPassword(a, file)
		return err
	})
	if err != nil {
		return "", errors.Join(err, restore())
	}
	return password, nil
}

// newPassword reads a password from the first line of file or, if file is empty, from a terminal prompt or standard
// input. An empty password is an error.
func newPassword(a *cli.App, file string) (password string, err error) {
	in, isFile := a.In.(*os.File)
	switch {
	case file != "":
		password, err = cli.FirstLine(file)
	case isFile && term.IsTerminal(int(in.Fd())):
		fmt.Fprint(a.Err, "Password: ")
		var typed []byte
		typed, err = term.ReadPassword(int(in.Fd()))
		fmt.Fprintln(a.Err)
		password = string(typed)
	default:
		lines := textfile.NewScanner(a.In, 64<<10)
		lines.Scan()
		password, err = lines.Text(), lines.Err()
	}
	if err != nil {
		return "", cli.Usage("read the password: %w", err)
	}
	if password == "" {
		return "", cli.Usage("the password is empty")
	}
	return password, nil
}

// alterUser deletes and sets SCRAM credentials of one user, and returns the broker's error with its message.
func alterUser(ctx context.Context, admin *kadm.Client, remove []kadm.DeleteSCRAM, set []kadm.UpsertSCRAM) error {
	response, err := admin.AlterUserSCRAMs(ctx, remove, set)
	if err != nil {
		return err
	}
	for _, user := range response {
		if user.Err != nil && user.ErrMessage != "" {
			return fmt.Errorf("%s: %w", user.ErrMessage, user.Err)
		}
	}
	return response.Error()
}

// A userRow is one credential of a user.
type userRow struct {
	User       string `json:"user"`
	Mechanism  string `json:"mechanism"`
	Iterations int32  `json:"iterations"`
}

func userList(a *cli.App) *cobra.Command {
	return &cobra.Command{
		Use: "list", Short: "List users and their mechanisms",
		RunE: a.ReadWithAdmin(func(ctx context.Context, admin *kadm.Client, _ []string) error {
			users, err := admin.DescribeUserSCRAMs(ctx)
			if err = cmp.Or(err, users.Error()); err != nil {
				return err
			}
			found := cli.NewListing("USER", "MECHANISM", "ITERATIONS")
			for _, user := range users.Sorted() {
				for _, c := range user.CredInfos {
					row := userRow{user.User, c.Mechanism.String(), c.Iterations}
					found.Add(row, row.User, row.Mechanism, row.Iterations)
				}
			}
			return a.PrintListing(found)
		}),
	}
}

func userDelete(a *cli.App) *cobra.Command {
	return &cobra.Command{
		Use: "delete NAME...", Short: "Delete users",
		Long: "Delete users. Connections on which they have logged in stay open.",
		RunE: a.RunWithAdmin(func(ctx context.Context, admin *kadm.Client, names []string) error {
			users, err := admin.DescribeUserSCRAMs(ctx)
			if err = cmp.Or(err, users.Error()); err != nil {
				return err
			}
			return deleteEach(a, names, func(name string) error {
				user, ok := users[name]
				if !ok {
					return cli.Failed(cli.ExitFailed, "user %s does not exist; see oncelog user list", name)
				}
				for _, c := range slices.Clone(user.CredInfos) {
					if err := deleteCredential(ctx, a, admin, kadm.DeleteSCRAM{User: name, Mechanism: c.Mechanism}); err != nil {
						return cli.RequestFailed("delete user %s: %w", name, err)
					}
				}
				return nil
			})
		}),
	}
}
