package runcmd

import (
	"cmp"
	"fmt"
	"slices"
	"strings"

	"golem/commands/command"
	"golem/commands/load"
	"golem/commands/secrets"
	"golem/internal/pattern"
	"golem/internal/phrases"
	"golem/plan"
	"golem/reconcilers/data/pending"
	"golem/reconcilers/host/shell"
	"golem/state"
)

// This file handles a key for generated secrets that was lost before a run, or replaced during one (docs/design/secrets.md).

// warnsOfNewSecret reports whether w is the plan's warning about a data "secret" block on a host that lost its journal.
func warnsOfNewSecret(w plan.Warning) bool { return w.Leaf == "" && w.Argument == "id" }

// dropWarningsIfKeyIsBack removes the warnings of new secrets if the key file did not come from this journal: the key
// was imported, or has outlasted the lost journal.
func dropWarningsIfKeyIsBack(env *command.Env, journal historyReader, p *plan.Plan) error {
	if !slices.ContainsFunc(p.Warnings, warnsOfNewSecret) {
		return nil
	}
	applied, journalErr := journal.AppliedSecretKey()
	inFile, fileErr := state.ReadKeyFile(env.JournalPath)
	if inFile != nil && applied == nil {
		p.Warnings = slices.DeleteFunc(p.Warnings, warnsOfNewSecret)
	}
	return cmp.Or(journalErr, fileErr)
}

// checkKeyNotLost refuses an unattended run that would be the first to apply a new key, although the plan warns that
// the journal was lost: nobody would see that warning.
func (a *approval) checkKeyNotLost(journal *state.Journal, p *plan.Plan) error {
	if !a.opts.isUnattended() || !slices.ContainsFunc(p.Warnings, warnsOfNewSecret) {
		return nil
	}
	if applied, err := journal.AppliedSecretKey(); err != nil || applied != nil {
		return err
	}
	fetch := "golem-restic key"
	if a.env.Job != nil {
		fetch = "ssh HOST sudo " + fetch
	}
	return phrases.WithHint(
		fmt.Sprintf("apply %s: golem was on this host, but its journal is gone, so every generated secret would be replaced; nothing was changed", a.goal.lineage),
		"bring the old key back with one of these; the last needs the module restic:\n"+
			"golem state restore FILE\ngolem state key import FILE\n"+fetch+" | golem state key import -\n"+
			"To accept new secrets, apply the scroll at a terminal, without --auto-approve.",
	)
}

// findInherited returns the secrets and keys that this host has from its image, if g is the first apply after the boot.
func findInherited(env *command.Env, g goal) (secrets.Shared, error) {
	if g.desiredScroll() == nil || !env.Host.Systemd() {
		return nil, nil
	}
	isFirst, err := secrets.IsFirstBoot(env)
	if err != nil || !isFirst {
		return nil, err
	}
	return secrets.FindShared(env)
}

// printShared ends the output of a plan or an apply. It writes to stderr, which --quiet and --json leave alone.
func printShared(env *command.Env, shared secrets.Shared) {
	fmt.Fprintf(env.UI.Stderr, "%s", shared)
}

// keyInFile returns the key file's key, for comparison. A damaged file counts as none; the next run reports it.
func keyInFile(env *command.Env) string {
	key, _ := state.ReadKeyFile(env.JournalPath)
	return key.Hex()
}

// whyOutdated says why a finished run must be followed by another: it has replaced the key, or queued a restore. Otherwise it returns "".
func (a *approval) whyOutdated() string {
	if !a.isApproved {
		return ""
	}
	ready := ""
	if snapshot := pending.WaitingSnapshot(a.env.Host); snapshot != "" && a.plannedSnapshot == "" {
		ready = "Ready to restore " + plan.Printable(snapshot) + ".\n"
	}
	switch {
	case keyInFile(a.env) != a.plannedKey:
		return ready + "The key for secrets changed after this run was planned"
	case ready != "":
		return ready + "This run was planned without that data"
	}
	return ""
}

// printOutdated ends the output of an apply with the result of whyOutdated, and the next command. Under --on, the controller prints.
func (opts *runOptions) printOutdated(env *command.Env, loader *load.Loader, why string) {
	if why == "" {
		return
	}
	if env.Job != nil {
		env.Job.Outcome.Outdated = why
		return
	}
	out, next := env.UI.Stdout, "apply again:\n  "+nextCommand(env, loader)
	if env.UI.JSON {
		out = env.UI.Stderr
	}
	if opts.planFile != "" {
		next = "make a new plan."
	}
	fmt.Fprintf(out, "\n%s, so %s\n", why, next)
}

// nextCommand returns this command line for the whole scroll, with the inventory's logins in place of root.
func nextCommand(env *command.Env, loader *load.Loader) string {
	words := []string{"golem"}
	for args := env.CommandLine; len(args) > 0; args = args[1:] {
		flag, value, hasValue := strings.Cut(args[0], "=")
		name := strings.TrimLeft(flag, "-")
		if name == flag || !slices.Contains([]string{"target", "exclude", "on", "var"}, name) {
			words = append(words, shellWord(args[0]))
			continue
		}
		if !hasValue && len(args) > 1 {
			args, value = args[1:], args[1]
		}
		switch name {
		case "on":
			hosts := strings.Split(value, ",")
			for i, h := range hosts {
				if entry := strings.TrimPrefix(h, "root@"); loader.Inventory.Member(entry) != nil {
					hosts[i] = entry
				}
			}
			words = append(words, flag, shellWord(strings.Join(hosts, ",")))
		case "var":
			word := shellWord(value)
			if variable, _, _ := strings.Cut(value, "="); loader.IsSensitive(variable) || env.UI.Redactor().Redact(value) != value {
				// The shell refuses this while the value is missing. A placeholder might be applied.
				word = fmt.Sprintf(`"%s=${GOLEM_VAR_%s:?}"`, variable, strings.ReplaceAll(variable, "-", "_"))
			}
			words = append(words, flag, word)
		}
	}
	return strings.Join(words, " ")
}

var plainWordPattern = pattern.Of(`^[\w@%+=:,./-]+$`)

func shellWord(word string) string {
	if plainWordPattern().MatchString(word) {
		return word
	}
	return shell.Quote(word)
}
