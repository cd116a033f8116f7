package secrets

import (
	"errors"
	"fmt"
	"slices"

	"golem/commands/command"
	"golem/plan"
	"golem/reconcilers/host"
	"golem/reconcilers/kit/modulesteps"
	"golem/reconcilers/system/facts"
	"golem/scrolls"
	"golem/state"
)

// This file handles a build that generates secrets, which all copies of its image then share (docs/design/images.md).

// initPrograms are the names of process 1 on a host that has booted without systemd.
var initPrograms = []string{"init", "openrc-init", "runit", "runit-init"}

// mayBeBuild reports whether the host is a chroot, or a container without an init. golem cannot tell a Dockerfile from such
// a container.
func mayBeBuild(h *host.Host) bool {
	if h.IsAhead() {
		return true
	}
	return h.Booted && !h.Systemd() && !slices.Contains(initPrograms, h.InitName())
}

// A rowReader is a state.Reader or a state.Journal.
type rowReader interface {
	Meta(name string) (string, error)
}

// BuildWarnings returns a warning for each secret and private key that a plan generates in a build. The scroll may be nil.
func BuildWarnings(h *host.Host, journal rowReader, scroll *scrolls.Scroll, p *plan.Plan) (all []plan.Warning, err error) {
	if scroll == nil || !mayBeBuild(h) {
		return nil, nil
	}
	cure := "With --for-image, it is generated after the boot."
	if h.ForImage {
		cure = "--for-image cannot postpone it, because this system has a key for secrets already."
	}
	warn := func(leaf, key, what string) {
		message := fmt.Sprintf("If this system becomes an image, all its copies share %s. %s", what, cure)
		all = append(all, plan.Warning{Leaf: leaf, Key: key, Message: message})
	}
	var applied []appliedSecret
	if err := state.SecretsRow.Load(journal, &applied); err != nil {
		return nil, err
	}
	for _, d := range scroll.Data {
		if d.Glyph.Kind != facts.SecretKind || d.Values == nil || d.Values[scrolls.StandIn] != "" {
			continue
		}
		if !slices.Contains(applied, appliedSecret{facts.SecretOf(d.Glyph.Attrs), d.Glyph.Label}) {
			warn("", d.Name, "this secret")
		}
	}
	for _, leaf := range p.Leaves {
		for _, t := range leaf.Turns {
			if !t.Acts || len(t.Set) == 0 {
				continue
			}
			if name := modulesteps.CertificateOf(t.Set[0]); name != "" && !exists(h, selfSignedKey(name)) {
				warn(leaf.Path, string(t.Set[0].Key), "this certificate's private key")
			}
		}
	}
	return all, nil
}

// buildRow names a row of the journal's meta table. It is set from a build that generated secrets or keys, until the first
// run after the boot.
const buildRow = "build"

// RecordBuild notes in the journal that an approved plan generates secrets or keys in a build. Call it before Record.
func RecordBuild(h *host.Host, journal *state.Journal, scroll *scrolls.Scroll, p *plan.Plan) error {
	if generated, err := BuildWarnings(h, journal, scroll, p); err != nil || len(generated) == 0 {
		return err
	}
	return journal.Do(func(tx *state.Tx) error { return tx.SetMeta(buildRow, "true") })
}

// ForgetBuild removes the note of RecordBuild, once a run has named the shared secrets.
func ForgetBuild(journal *state.Journal) error {
	return journal.Do(func(tx *state.Tx) error { return tx.SetMeta(buildRow, "") })
}

// IsFirstBoot reports whether a booted host's journal comes from a build, and has seen no run since. An older golem left
// no note of the build, but its journal belongs to no machine if the image had no machine id.
func IsFirstBoot(env *command.Env) (bool, error) {
	return command.QueryJournal(env, func(r *state.Reader) (bool, error) {
		build, buildErr := r.Meta(buildRow)
		machine, machineErr := state.MachineRow.Text(r)
		isUnbound := r.Exists() && machine == "" && facts.MachineID(env.Host) != ""
		return build != "" || isUnbound, errors.Join(buildErr, machineErr)
	})
}
