package main

import (
	"context"
	"errors"
	"slices"
	"strings"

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
func (a *app) runRegistrySuite(ctx context.Context, f suiteFlags) error {
	client, err := a.client.forRegistry(true) // the login can only be meant for this registry
	if err != nil {
		return err
	}
	client.Timeout = f.Timeout
	config := schemas.Config{URL: f.registryURL, HTTP: client, Filter: f.Filter, AllowRemote: f.AllowRemote, Strict: f.Strict}
	r, err := schemas.Run(ctx, config)
	if r.Schema == 0 || len(r.Results) == 0 {
		if err != nil && !errors.Is(err, conformance.ErrRemote) && !errors.Is(err, conformance.ErrConfig) {
			return failed(exitUnreachable, "%w", err)
		}
		return a.suiteError(ctx, err)
	}
	if a.format == "json" {
		err = errors.Join(err, r.WriteJSON(a.out))
	} else {
		err = errors.Join(err, r.WriteText(a.out))
	}
	if err = errors.Join(err, f.write(r)); err != nil {
		return err
	}
	return reportError(r, f.strictSkip)
}
