// Package secrets derives the values of data "secret" blocks from the host's key, and implements golem secret.
package secrets

import (
	"context"
	"crypto/rand"
	"errors"
	"fmt"
	"maps"
	"slices"
	"strings"

	"golem/commands/command"
	"golem/internal/phrases"
	"golem/plan"
	"golem/reconcilers/system/facts"
	"golem/scrolls"
	"golem/state"
)

// A Key derives secrets. The zero value is ready to use, and reads the host's key on first use.
type Key struct {
	Err error // why the key could not be read or created

	bytes         []byte
	isPlaceholder bool // the journal has no key yet, so the values are only good for showing a plan
}

// Derive returns the values of a data "secret" block.
func (k *Key) Derive(ctx context.Context, env *command.Env, g *scrolls.Glyph) (map[string]string, error) {
	if k.bytes == nil && k.Err == nil {
		k.bytes, k.isPlaceholder, k.Err = readOrCreateKey(ctx, env)
	}
	if k.Err != nil {
		return nil, k.Err
	}
	values, err := facts.SecretOf(g.Attrs).Values(k.bytes, k.isPlaceholder)
	if k.isPlaceholder && env.Host.ForImage {
		values[scrolls.StandIn] = "after the boot"
	}
	return values, err
}

// readOrCreateKey returns the key for secrets. If there is none, it generates a random key, and stores it in the journal
// if Spec.CreatesSecretKey is set, and --for-image is not. Otherwise the new key is just a placeholder. Only Record writes
// the key file.
func readOrCreateKey(ctx context.Context, env *command.Env) (key state.SecretKey, isPlaceholder bool, err error) {
	if !env.Host.Booted {
		return nil, false, phrases.WithHint(`read data "secret": under --root, every copy of the tree would have the same secrets`,
			"apply the part with the secret on the running host, or pass the value as a sensitive variable")
	}
	key, err = command.QueryJournal(env, (*state.Reader).SecretKey)
	if err != nil || key != nil {
		return key, false, err
	}
	fresh := make(state.SecretKey, state.SecretKeySize)
	if _, err := rand.Read(fresh); err != nil {
		return nil, false, fmt.Errorf("make the key for secrets: %w", err)
	}
	if !env.Spec.CreatesSecretKey || env.Host.ForImage {
		return fresh, true, nil
	}
	journal, err := env.OpenJournal(ctx)
	if err != nil {
		return nil, false, err
	}
	key, err = journal.SecretKey()
	if err == nil && key == nil { // still no key, now that we hold the lock against other runs
		key, err = fresh, journal.Do(func(tx *state.Tx) error { return state.SecretKeyRow.SetText(tx, fresh.Hex()) })
	}
	return key, false, errors.Join(err, journal.Close())
}

// saveKey makes sure that the key file and the journal both have the current key. It fails if the secret was derived
// from another key, as after an import while this run waited for the lock or for approval.
func saveKey(journal *state.Journal, secret *scrolls.Datum) error {
	key, err := journal.SecretKey()
	if err != nil {
		return err
	}
	values, err := facts.SecretOf(secret.Glyph.Attrs).Values(key, false)
	if err != nil {
		return err
	}
	if !maps.Equal(values, secret.Values) {
		return &plan.StaleError{Why: []string{"the key for secrets has changed"}, Shown: true}
	}
	return journal.SyncSecretKey()
}

// isDerived reports whether d is a secret that comes from the host's key.
func isDerived(d *scrolls.Datum) bool {
	_, isPlaceholder := d.Values[scrolls.StandIn]
	return d.Glyph.Kind == facts.SecretKind && d.Values != nil && !isPlaceholder
}

// An appliedSecret describes a secret that a run has used. The journal lists them, newest last, so that golem secret
// works without the scroll.
type appliedSecret struct {
	facts.Secret
	Label string `json:"label"`
}

// Record saves the key of the scroll's data "secret" blocks, and lists the blocks in the journal, for golem secret. It
// writes nothing if both are up to date. The scroll may be nil.
func Record(journal *state.Journal, scroll *scrolls.Scroll) error {
	if scroll == nil || !slices.ContainsFunc(scroll.Data, isDerived) {
		return nil
	}
	if err := saveKey(journal, scroll.Data[slices.IndexFunc(scroll.Data, isDerived)]); err != nil {
		return err
	}
	var all []appliedSecret
	if err := state.SecretsRow.Load(journal, &all); err != nil {
		return err
	}
	changed := false
	for _, d := range scroll.Data {
		if !isDerived(d) {
			continue
		}
		one := appliedSecret{facts.SecretOf(d.Glyph.Attrs), d.Glyph.Label}
		at := slices.Index(all, one)
		if at < 0 || slices.ContainsFunc(all[at:], func(k appliedSecret) bool { return k.ID == one.ID && k.Secret != one.Secret }) {
			all, changed = append(slices.DeleteFunc(all, func(k appliedSecret) bool { return k == one }), one), true
		}
	}
	if !changed {
		return nil
	}
	return journal.Do(func(tx *state.Tx) error { return state.SecretsRow.Store(tx, all) })
}

// Command defines golem secret.
func Command() *command.Spec {
	return &command.Spec{
		Name: "secret", Usage: "print a secret that a scroll generated", ArgsUsage: "[NAME]",
		Description: "NAME is the id or the label of a data \"secret\" block that was applied on this host.\nWithout NAME, it lists the ids.",
		ReadOnly:    true, OnForgottenSudo: command.Warn, Run: command.ReadsJournal(printSecret),
	}
}

func printSecret(env *command.Env, r *state.Reader) error {
	if env.Args.Len() > 1 {
		return env.Usagef("it takes one name, not %d", env.Args.Len())
	}
	var all []appliedSecret
	if err := state.SecretsRow.Load(r, &all); err != nil {
		return err
	}
	if !env.Args.Present() {
		for _, id := range sortedIDs(all) {
			if err := env.UI.Printer().Printf("%s\n", plan.Printable(id)); err != nil {
				return err
			}
		}
		return nil
	}
	versions, err := findVersions(all, env.Args.First())
	if err != nil {
		return err
	}
	value, err := valueInUse(r, versions)
	if err == nil {
		_, err = fmt.Fprintln(env.UI.Stdout, strings.TrimSuffix(value, "\n"))
	}
	return err
}

func sortedIDs(all []appliedSecret) []string {
	var ids []string
	for _, k := range all {
		ids = append(ids, k.ID)
	}
	slices.Sort(ids)
	return slices.Compact(ids)
}

// findVersions returns all recorded versions of the named secret. It matches name against ids first, then labels.
func findVersions(all []appliedSecret, name string) ([]appliedSecret, error) {
	ids := []string{name}
	if !slices.Contains(sortedIDs(all), name) {
		label := strings.TrimSuffix(strings.TrimPrefix(name, "data.secret."), ".value")
		ids = sortedIDs(slices.DeleteFunc(slices.Clone(all), func(k appliedSecret) bool { return k.Label != label }))
	}
	switch {
	case len(ids) > 1:
		return nil, phrases.WithHint(fmt.Sprintf("find secret %q: several have that label", name), "name one by its id: "+strings.Join(ids, ", "))
	case len(all) == 0:
		return nil, phrases.WithHint(fmt.Sprintf("find secret %q: this host has none yet", name), `apply a scroll with a data "secret" block first`)
	case len(ids) == 0:
		return nil, phrases.WithHint(fmt.Sprintf("find secret %q: no applied scroll has declared it", name), "golem secret lists the ids")
	}
	return slices.DeleteFunc(all, func(k appliedSecret) bool { return k.ID != ids[0] }), nil
}

// valueInUse returns the value of the newest secret version that a managed glyph uses; a rollback or a failed leaf can
// leave later versions unused. If no version is in use, it falls back to the last one recorded.
func valueInUse(r *state.Reader, versions []appliedSecret) (string, error) {
	key, err := r.SecretKey()
	if err != nil {
		return "", err
	}
	if key == nil {
		return "", errors.New("read the key for secrets: the journal has none")
	}
	snap, err := r.Snapshot()
	if err != nil {
		return "", err
	}
	for _, k := range slices.Backward(versions) {
		value, err := k.Value(key)
		if err != nil || slices.ContainsFunc(snap.Applied, func(a state.Applied) bool { return usesSecret(a.Glyph, value) }) {
			return value, err
		}
	}
	return versions[len(versions)-1].Value(key)
}

// usesSecret reports whether a glyph was computed from a secret. It also searches the attributes, because SecretParts
// is missing if an older golem stored the glyph or the scroll calls nonsensitive.
func usesSecret(g *scrolls.Glyph, secret string) bool {
	lacks := func(text string) bool { return !strings.Contains(text, secret) }
	return slices.Contains(g.SecretParts, secret) || !scrolls.AllTexts(map[string]any(g.Attrs), lacks)
}
