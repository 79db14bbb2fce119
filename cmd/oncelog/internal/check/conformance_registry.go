package check

import (
	"context"
	"errors"
	"slices"
	"strings"

	"github.com/oncelog/oncelog/cmd/oncelog/internal/cli"
	"github.com/oncelog/oncelog/conformance"
	"github.com/oncelog/oncelog/conformance/schemas"
)

// casesWith returns all schema registry cases if any of the ids has the registry prefix, and all broker cases otherwise.
func casesWith(ids []string) []conformance.Case {
	if slices.ContainsFunc(ids, func(id string) bool { return strings.HasPrefix(id, schemas.Prefix) }) {
		return schemas.Cases()
	}
	return conformance.Cases()
}

// runRegistrySuite runs the conformance cases for schema registries against --registry-url, and writes the reports.
func runRegistrySuite(ctx context.Context, a *cli.App, f suiteFlags) error {
	client, err := a.Client.RegistryHTTPClient(true) // the login can only be meant for this registry
	if err != nil {
		return err
	}
	client.Timeout = f.Timeout
	config := schemas.Config{URL: f.registryURL, HTTP: client, Filter: f.Filter, AllowRemote: f.AllowRemote, Strict: f.Strict}
	r, err := schemas.Run(ctx, config)
	if r.Schema == 0 || len(r.Results) == 0 {
		if err != nil && !errors.Is(err, conformance.ErrRemote) && !errors.Is(err, conformance.ErrConfig) {
			return cli.Failed(cli.ExitUnreachable, "%w", err)
		}
		return suiteError(ctx, a, err)
	}
	r.Program = cli.Program()
	if a.Format == "json" {
		err = errors.Join(err, r.WriteJSON(a.Out))
	} else {
		err = errors.Join(err, r.WriteText(a.Out))
	}
	if err = errors.Join(err, f.write(r)); err != nil {
		return err
	}
	return reportError(r, f.strictSkip)
}
