package main

import (
	"context"
	"crypto/pbkdf2"
	"crypto/sha256"
	"crypto/sha512"
	"encoding/base64"
	"fmt"
	"os"
	"slices"
	"strconv"
	"strings"

	"github.com/spf13/cobra"
	"github.com/twmb/franz-go/pkg/kadm"
	"golang.org/x/term"

	"github.com/oncelog/oncelog/broker"
	"github.com/oncelog/oncelog/broker/auth"
	"github.com/oncelog/oncelog/protocol/textfile"
)

func (a *app) userCommand() *cobra.Command {
	return a.commandGroup(&cobra.Command{
		Use: "user", Short: "Create, list and delete users that log in with SCRAM",
		Long: `Create, list and delete users that log in with SCRAM-SHA-256 or SCRAM-SHA-512. The cluster
stores them, but not their passwords. Users of PLAIN are in the configuration of each broker.`,
		Example: "  oncelog user create alice < password\n  oncelog user list -o json\n  oncelog user delete alice",
	}, a.userCreate(), a.userList(), a.userDelete())
}

// scramMechanisms are the mechanisms for which the cluster stores users.
var scramMechanisms = map[string]kadm.ScramMechanism{auth.ScramSHA256: kadm.ScramSha256, auth.ScramSHA512: kadm.ScramSha512}

func (a *app) userCreate() *cobra.Command {
	var file string
	var mechanisms []string
	var iterations int32
	cmd := &cobra.Command{
		Use: "create NAME", Short: "Create a user, or change the password",
		Long: "Create a user, or change the password. The command asks for the password, or reads it from the first line of standard input.",
		RunE: func(cmd *cobra.Command, args []string) error {
			for _, name := range mechanisms {
				if _, ok := scramMechanisms[strings.ToUpper(name)]; !ok {
					return usage("--mechanism must be SCRAM-SHA-256 or SCRAM-SHA-512, not %q", name)
				}
			}
			password, err := a.newPassword(file)
			if err != nil {
				return err
			}
			return a.admin(cmd.Context(), func(ctx context.Context, admin *kadm.Client) error {
				if err := storeUser(ctx, admin, args[0], password, iterations, mechanisms); err != nil {
					return err
				}
				return a.print(args, []string{"CREATED"}, column(args))
			})
		},
	}
	f := cmd.Flags()
	f.StringVar(&file, "password-file", "", "file whose first line is the password")
	f.StringSliceVar(&mechanisms, "mechanism", []string{auth.ScramSHA256, auth.ScramSHA512}, "mechanisms with which the user can log in")
	f.Int32Var(&iterations, "iterations", auth.DefaultIterations, "how often the password is hashed, 4096 to 16384")
	return cmd
}

// storeUser creates or updates a user's SCRAM credential for each of the mechanisms.
func storeUser(ctx context.Context, admin *kadm.Client, user, password string, iterations int32, mechanisms []string) error {
	for _, name := range mechanisms {
		change := kadm.UpsertSCRAM{User: user, Mechanism: scramMechanisms[strings.ToUpper(name)], Iterations: iterations, Password: password}
		if err := alterUser(ctx, admin, nil, []kadm.UpsertSCRAM{change}); err != nil {
			return failed(exitFailed, "create user %s: %w", user, err)
		}
	}
	return nil
}

// newPassword reads a password from the first line of file or, if file is empty, from a terminal prompt or standard
// input. An empty password is an error.
func (a *app) newPassword(file string) (password string, err error) {
	in, isFile := a.in.(*os.File)
	switch {
	case file != "":
		password, err = firstLine(file)
	case isFile && term.IsTerminal(int(in.Fd())):
		fmt.Fprint(a.err, "Password: ")
		var typed []byte
		typed, err = term.ReadPassword(int(in.Fd()))
		fmt.Fprintln(a.err)
		password = string(typed)
	default:
		lines := textfile.NewScanner(a.in, 64<<10)
		lines.Scan()
		password, err = lines.Text(), lines.Err()
	}
	if err != nil {
		return "", usage("read the password: %w", err)
	}
	if password == "" {
		return "", usage("the password is empty")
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

func (a *app) userList() *cobra.Command {
	return &cobra.Command{
		Use: "list", Short: "List users and their mechanisms",
		RunE: a.readWithAdmin(func(ctx context.Context, admin *kadm.Client, _ []string) error {
			users, err := admin.DescribeUserSCRAMs(ctx)
			if err != nil {
				return err
			}
			found := newListing("USER", "MECHANISM", "ITERATIONS")
			for _, user := range users.Sorted() {
				for _, c := range user.CredInfos {
					row := userRow{user.User, c.Mechanism.String(), c.Iterations}
					found.add(row, row.User, row.Mechanism, row.Iterations)
				}
			}
			return a.printListing(found)
		}),
	}
}

func (a *app) userDelete() *cobra.Command {
	return &cobra.Command{
		Use: "delete NAME...", Short: "Delete users",
		Long: "Delete users. Connections on which they have logged in stay open.",
		RunE: a.runWithAdmin(func(ctx context.Context, admin *kadm.Client, names []string) error {
			users, err := admin.DescribeUserSCRAMs(ctx)
			if err != nil {
				return err
			}
			return a.deleteEach(names, func(name string) error {
				user, ok := users[name]
				if !ok {
					return failed(exitFailed, "user %s does not exist; see oncelog user list", name)
				}
				for _, c := range slices.Clone(user.CredInfos) {
					if err := alterUser(ctx, admin, []kadm.DeleteSCRAM{{User: name, Mechanism: c.Mechanism}}, nil); err != nil {
						return failed(exitFailed, "delete user %s: %w", name, err)
					}
				}
				return nil
			})
		}),
	}
}

// A newUser is a user that --add-scram defines.
type newUser struct {
	mechanism, name, password string
	iterations                int32
	salt, salted              string // for a password that is already hashed; salt may be given alone
}

// store adds the user's SCRAM credential to the cluster, unless the cluster already has it.
func (u newUser) store(ctx context.Context, b *broker.Broker) error {
	if u.salt == "" {
		return b.AddUser(ctx, u.mechanism, u.name, u.password, u.iterations)
	}
	salted := []byte(u.salted)
	if u.salted == "" {
		hash := sha512.New
		if u.mechanism == auth.ScramSHA256 {
			hash = sha256.New
		}
		var err error
		if salted, err = pbkdf2.Key(hash, u.password, []byte(u.salt), int(u.iterations), hash().Size()); err != nil {
			return err
		}
	}
	return b.AddHashedUser(ctx, u.mechanism, u.name, []byte(u.salt), salted, u.iterations)
}

// parseUsers parses arguments in the syntax of kafka-storage format --add-scram. Its errors never contain a password.
func parseUsers(args []string) (users []newUser, err error) {
	for _, arg := range args {
		mechanism, rest, _ := strings.Cut(arg, "=")
		list, closed := strings.CutSuffix(strings.TrimPrefix(rest, "["), "]")
		u := newUser{mechanism: mechanism, iterations: auth.DefaultIterations}
		for entry := range strings.SplitSeq(list, ",") {
			key, value, _ := strings.Cut(entry, "=")
			if len(value) > 1 && strings.HasPrefix(value, `"`) && strings.HasSuffix(value, `"`) {
				value = value[1 : len(value)-1]
			}
			switch key = strings.TrimSpace(key); key {
			case "name":
				u.name = value
			case "password":
				u.password = value
			case "iterations":
				n, err := strconv.ParseInt(value, 10, 32)
				if err != nil || n < auth.MinIterations || n > auth.MaxIterations {
					return nil, usage("--add-scram: iterations must be %d to %d", auth.MinIterations, auth.MaxIterations)
				}
				u.iterations = int32(n)
			case "salt", "saltedpassword":
				decoded, err := base64.StdEncoding.DecodeString(value)
				if err != nil || len(decoded) == 0 {
					return nil, usage("--add-scram: %s must be base64", key)
				}
				if key == "salt" {
					u.salt = string(decoded)
				} else {
					u.salted = string(decoded)
				}
			default:
				return nil, usage("--add-scram: only name=, password=, iterations=, salt= and saltedpassword= are supported")
			}
		}
		if u.salted != "" && (u.salt == "" || u.password != "") {
			return nil, usage("--add-scram: saltedpassword= needs salt=, and no password=")
		}
		if _, ok := scramMechanisms[mechanism]; !ok || !closed || u.name == "" || u.password == "" && u.salted == "" {
			return nil, usage("--add-scram must be of the form SCRAM-SHA-512=[name=alice,password=...], with SCRAM-SHA-256 or SCRAM-SHA-512")
		}
		users = append(users, u)
	}
	return users, nil
}
