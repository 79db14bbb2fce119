package serve

import (
	"context"
	"crypto/pbkdf2"
	"crypto/sha256"
	"crypto/sha512"
	"encoding/base64"
	"strconv"
	"strings"

	"github.com/oncelog/oncelog/broker"
	"github.com/oncelog/oncelog/cmd/oncelog/internal/admin"
	"github.com/oncelog/oncelog/cmd/oncelog/internal/cli"
	"github.com/oncelog/oncelog/internal/auth"
)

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
					return nil, cli.Usage("--add-scram: iterations must be %d to %d", auth.MinIterations, auth.MaxIterations)
				}
				u.iterations = int32(n)
			case "salt", "saltedpassword":
				decoded, err := base64.StdEncoding.DecodeString(value)
				if err != nil || len(decoded) == 0 {
					return nil, cli.Usage("--add-scram: %s must be base64", key)
				}
				if key == "salt" {
					u.salt = string(decoded)
				} else {
					u.salted = string(decoded)
				}
			default:
				return nil, cli.Usage("--add-scram: only name=, password=, iterations=, salt= and saltedpassword= are supported")
			}
		}
		if u.salted != "" && (u.salt == "" || u.password != "") {
			return nil, cli.Usage("--add-scram: saltedpassword= needs salt=, and no password=")
		}
		if _, ok := admin.SCRAMMechanisms[mechanism]; !ok || !closed || u.name == "" || u.password == "" && u.salted == "" {
			return nil, cli.Usage("--add-scram must be of the form SCRAM-SHA-512=[name=alice,password=...], with SCRAM-SHA-256 or SCRAM-SHA-512")
		}
		users = append(users, u)
	}
	return users, nil
}
