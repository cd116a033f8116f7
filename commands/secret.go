package commands

import (
	"context"
	"crypto/rand"
	"encoding/hex"
	"encoding/json"
	"errors"
	"fmt"
	"slices"
	"strings"

	"github.com/urfave/cli/v3"

	"golem/plan"
	"golem/reconcilers/facts"
	"golem/reconcilers/host"
	"golem/reconcilers/port"
	"golem/scrolls"
	"golem/state"
)

// Where the journal has the key that secrets are derived from, and the secrets that were applied.
const (
	secretKeyMeta    = "secret_key"
	knownSecretsMeta = "secrets"
)

// A secretKey is the key of one command. It is read when the first secret is.
type secretKey struct {
	bytes []byte
	// standIn reports that the journal has no key yet. The values then only let a plan be worked out.
	standIn bool
	err     error
}

// dataReader returns the function that reads a scroll's data blocks on the host.
func (s *session) dataReader(ctx context.Context) func(*scrolls.Glyph) (map[string]string, error) {
	read := facts.ReadData(ctx, s.host)
	return func(g *scrolls.Glyph) (map[string]string, error) {
		if g.Kind != facts.SecretKind {
			return read(g)
		}
		if s.key.bytes == nil && s.key.err == nil {
			s.key.bytes, s.key.standIn, s.key.err = s.keyForSecrets(ctx)
		}
		if s.key.err != nil {
			return nil, s.key.err
		}
		return facts.SecretOf(g.Attrs).Values(s.key.bytes, s.key.standIn)
	}
}

// keyForSecrets returns the journal's key. If there is none, it makes one for a command whose values reach the host: an
// apply, or a plan that is saved for one. Any other command gets a stand-in, and writes nothing.
func (s *session) keyForSecrets(ctx context.Context) (key []byte, standIn bool, err error) {
	if !s.host.Booted {
		return nil, false, port.WithHint(`read data "secret": under --root, every copy of the tree would have the same secrets`,
			"apply the part with the secret on the running host, or pass the value as a sensitive variable")
	}
	err = s.reading(func(r *state.Reader) (err error) {
		key, err = storedKey(r.Meta)
		return err
	})
	if err != nil || key != nil {
		return key, false, err
	}
	fresh := make([]byte, 32)
	if _, err := rand.Read(fresh); err != nil {
		return nil, false, fmt.Errorf("make the key for secrets: %w", err)
	}
	if s.Name != "apply" && !s.IsSet("out") {
		return fresh, true, nil
	}
	journal, err := s.openJournal(ctx)
	if err != nil {
		return nil, false, err
	}
	if key, err = storedKey(journal.Meta); err == nil && key == nil { // else another run made one meanwhile
		key, err = fresh, journal.Do(func(tx *state.Tx) error { return tx.SetMeta(secretKeyMeta, hex.EncodeToString(fresh)) })
	}
	return key, false, errors.Join(err, journal.Close())
}

// storedKey reads the journal's key; nil if there is none. It takes the Meta method of a state.Reader or state.Journal.
func storedKey(meta func(name string) (string, error)) ([]byte, error) {
	text, err := meta(secretKeyMeta)
	if err != nil || text == "" {
		return nil, err
	}
	key, err := hex.DecodeString(text)
	if err != nil {
		return nil, errors.New("read the key for secrets: the journal is damaged")
	}
	return key, nil
}

// A knownSecret is a secret that a run has applied. The journal lists them, newest last, so that golem secret needs no scroll.
type knownSecret struct {
	facts.Secret
	Label string `json:"label"`
}

func knownSecrets(meta func(name string) (string, error)) (all []knownSecret, err error) {
	text, err := meta(knownSecretsMeta)
	if err == nil && text != "" {
		err = json.Unmarshal([]byte(text), &all)
	}
	if err != nil {
		return nil, fmt.Errorf("read the list of secrets: %w", err)
	}
	return all, nil
}

// noteSecrets adds the secrets of a scroll, which may be nil, to the journal's list. It writes nothing if each is the newest of
// its id already.
func noteSecrets(journal *state.Journal, scroll *scrolls.Scroll) error {
	if scroll == nil || len(scroll.Data) == 0 {
		return nil
	}
	all, err := knownSecrets(journal.Meta)
	if err != nil {
		return err
	}
	changed := false
	for _, d := range scroll.Data {
		if d.Glyph.Kind != facts.SecretKind || d.Values == nil {
			continue
		}
		one := knownSecret{facts.SecretOf(d.Glyph.Attrs), d.Glyph.Label}
		at := slices.Index(all, one)
		if at < 0 || slices.ContainsFunc(all[at:], func(k knownSecret) bool { return k.ID == one.ID && k.Secret != one.Secret }) {
			all, changed = append(slices.DeleteFunc(all, func(k knownSecret) bool { return k == one }), one), true
		}
	}
	if !changed {
		return nil
	}
	return journal.Do(func(tx *state.Tx) error { return tx.SetMeta(knownSecretsMeta, string(host.Encode(all))) })
}

// notingSecrets makes an approval note the scroll's secrets before the run uses them.
func notingSecrets(journal *state.Journal, scroll *scrolls.Scroll, approve func(*plan.Plan) (bool, error)) func(*plan.Plan) (bool, error) {
	return func(p *plan.Plan) (bool, error) {
		yes, err := approve(p)
		if !yes || err != nil {
			return yes, err
		}
		err = noteSecrets(journal, scroll)
		return err == nil, err
	}
}

func (a *app) secretCommand() *cli.Command {
	return &cli.Command{
		Name: "secret", Usage: "print a secret that a scroll generated", ArgsUsage: "[NAME]",
		Description: "NAME is the id or the label of a data \"secret\" block that was applied on this host.\nWithout NAME, it lists the ids.",
		Action:      a.reading((*session).secret),
	}
}

// secret is golem secret.
func (s *session) secret(r *state.Reader) error {
	if s.Args().Len() > 1 {
		return misuse(s.Command, "it takes one name, not %d", s.Args().Len())
	}
	all, err := knownSecrets(r.Meta)
	if err != nil {
		return err
	}
	if !s.Args().Present() {
		for _, id := range idsOf(all) {
			if err := s.printer().Printf("%s\n", plan.Printable(id)); err != nil {
				return err
			}
		}
		return nil
	}
	versions, err := secretsNamed(all, s.Args().First())
	if err != nil {
		return err
	}
	value, err := valueInUse(r, versions)
	if err == nil {
		_, err = fmt.Fprintln(s.out, strings.TrimSuffix(value, "\n"))
	}
	return err
}

func idsOf(all []knownSecret) []string {
	var ids []string
	for _, k := range all {
		ids = append(ids, k.ID)
	}
	slices.Sort(ids)
	return slices.Compact(ids)
}

// secretsNamed returns the versions of the secret with an id, or else with a label.
func secretsNamed(all []knownSecret, name string) ([]knownSecret, error) {
	ids := []string{name}
	if !slices.Contains(idsOf(all), name) {
		label := strings.TrimSuffix(strings.TrimPrefix(name, "data.secret."), ".value")
		ids = idsOf(slices.DeleteFunc(slices.Clone(all), func(k knownSecret) bool { return k.Label != label }))
	}
	switch {
	case len(ids) > 1:
		return nil, port.WithHint(fmt.Sprintf("find secret %q: several have that label", name), "name one by its id: "+strings.Join(ids, ", "))
	case len(all) == 0:
		return nil, port.WithHint(fmt.Sprintf("find secret %q: this host has none yet", name), `apply a scroll with a data "secret" block first`)
	case len(ids) == 0:
		return nil, port.WithHint(fmt.Sprintf("find secret %q: no applied scroll has declared it", name), "golem secret lists the ids")
	}
	return slices.DeleteFunc(all, func(k knownSecret) bool { return k.ID != ids[0] }), nil
}

// valueInUse returns the newest version of a secret that a managed glyph was made from, or else the newest. After a
// rollback or a failed leaf, that is not the version that was applied last.
func valueInUse(r *state.Reader, versions []knownSecret) (string, error) {
	key, err := storedKey(r.Meta)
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
		if err != nil || slices.ContainsFunc(snap.Applied, func(a state.Applied) bool { return madeFrom(a.Glyph, value) }) {
			return value, err
		}
	}
	return versions[len(versions)-1].Value(key)
}

// madeFrom reports whether a glyph was computed from a secret. For a glyph that an older golem stored, or that uses
// nonsensitive, only the clear text tells.
func madeFrom(g *scrolls.Glyph, secret string) bool {
	lacks := func(text string) bool { return !strings.Contains(text, secret) }
	return slices.Contains(g.SecretParts, secret) || !scrolls.AllTexts(map[string]any(g.Attrs), lacks)
}
