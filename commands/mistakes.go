package commands

import (
	"fmt"
	"maps"
	"slices"
	"strings"

	"github.com/urfave/cli/v3"

	"golem/commands/internal/help"
	"golem/reconcilers/port"
	"golem/scrolls"
	"golem/state"
)

// A usageError reports an invalid command line.
type usageError struct{ Command, Message string }

func (e *usageError) Error() string { return e.Message }

// Hint points to the command's help.
func (e *usageError) Hint() string { return e.Command + " --help lists what there is" }

// misuse is the error for a command line that a command does not understand.
func misuse(c *cli.Command, format string, args ...any) *usageError {
	name := c.FullName()
	what := fmt.Sprintf(format, args...)
	if name != "golem" {
		what = strings.TrimPrefix(name, "golem ") + ": " + what
	}
	return &usageError{Command: name, Message: what}
}

// elsewhere has commands of other tools, mostly terraform's, and what golem has for them.
func elsewhere() map[string]string {
	return map[string]string{
		"golem init":         "golem needs no init: golem plan is the first step",
		"golem import":       "golem adopt KIND ID records what is there",
		"golem query":        "golem adopt --scan looks for what somebody made of the host",
		"golem taint":        "golem repairs drift by itself; golem state forget drops a record",
		"golem untaint":      "nothing is tainted: the next apply retries what failed",
		"golem refresh":      "every plan looks at the host; golem plan --drift shows what changed",
		"golem workspace":    `use scrolls with different names: name = "…" in the scroll, or --name`,
		"golem force-unlock": "the lock ends with its process; --lock-timeout waits for it",
		"golem get":          "a module is a directory beside the scroll; golem add copies one of golem's own",
		"golem test":         "golem plan --root DIR tries a scroll on a file tree",
		"golem undo":         "golem rollback restores the previous revision; golem destroy undoes everything",
		"golem diff":         "golem plan shows what would change, golem show what changed",
		"golem disable":      "golem pause REASON stops unattended runs",
		"golem unpause":      "golem resume ends a pause",
		"golem list":         "golem state list shows the keys that golem manages",
		"golem lint":         "golem validate checks a scroll, golem fmt --check its format",
		"golem doctor":       "golem state check verifies the journal",
		"golem restore":      "golem backups restore ID",
		"golem modules":      "golem add lists the modules that come with golem; golem graph draws those of a scroll",
		"golem providers":    "all kinds are built in; golem explain lists them",
		"golem state rm":     "golem state forget KEY",
		"golem state mv":     "golem state move KEY NAME; you can rename blocks in a scroll without it",
		"golem state pull":   "golem state export",
		"golem state push":   "the journal is a file: copy it, then run golem state rebind",
		"golem state verify": "golem state check",
	}
}

// otherFlags has flags of other tools, and what golem has for them.
func otherFlags() map[string]string {
	return map[string]string{
		"refresh":             "use --no-observe to compare with the journal only",
		"refresh-only":        "golem plan --drift shows what changed on the host; nothing needs a refresh",
		"destroy":             "golem destroy undoes everything",
		"replace":             "golem repairs drift by itself",
		"input":               "golem asks only for approval, and only at a terminal",
		"parallelism":         "golem applies everything in the order written",
		"lock":                "two runs at once could lose an undo; --lock-timeout waits for the other",
		"chdir":               "every command takes the PATH of the scroll",
		"write":               "--check and --diff change nothing",
		"list":                "--check and --diff change nothing",
		"generate-config-out": "golem adopt KIND ID prints the scroll for what is there",
		"dry-run":             "golem plan shows what apply would do",
		"yes":                 "--auto-approve",
		"y":                   "--auto-approve",
		"force":               "use --auto-approve; a policy allows many removals",
		"verbose":             "golem plan, apply and show have it",
	}
}

// unknownCommand is the error for a command that golem does not have.
func unknownCommand(c *cli.Command, name string) error {
	err := misuse(c, "there is no command %q", name)
	if way := elsewhere()[c.FullName()+" "+name]; way != "" {
		return port.WithHint(err.Message, way)
	}
	var known []string
	for _, sub := range c.Commands {
		if !sub.Hidden {
			known = append(known, sub.Name)
		}
	}
	if like := scrolls.Likeliest(name, known); like != "" {
		err.Message += fmt.Sprintf("; did you mean %q?", like)
	}
	return err
}

// firstUnknown is the error for a command that golem does not have, if it stands before any flag that is unknown, too.
// The library looks at flags first.
func firstUnknown(root *cli.Command, args []string) error {
	if at, word := help.FirstUnknown(root, args); at != nil {
		return unknownCommand(at, word)
	}
	return nil
}

// misusedFlag tells in golem's words what the library finds wrong with a flag.
func misusedFlag(c *cli.Command, wrong error) error {
	text := wrong.Error()
	if name, ok := strings.CutPrefix(text, "flag provided but not defined: -"); ok {
		name, _, _ = strings.Cut(strings.TrimLeft(name, "-"), "=")
		dashes := "--"
		if len(name) == 1 {
			dashes = "-"
		}
		err := misuse(c, "there is no flag %s%s", dashes, name)
		if way := otherFlags()[name]; way != "" {
			return port.WithHint(err.Message, way)
		}
		var known []string
		for _, f := range slices.Concat(c.Flags, c.Root().Flags) {
			known = append(known, f.Names()[0])
		}
		if like := scrolls.Likeliest(name, known); like != "" {
			err.Message += fmt.Sprintf("; did you mean --%s?", like)
		}
		return err
	}
	if rest, ok := strings.CutPrefix(text, "invalid value "); ok {
		value, rest, _ := strings.Cut(rest, " for flag -")
		name, why, _ := strings.Cut(rest, ": ")
		switch {
		case strings.HasPrefix(why, "time: "):
			why = "write a duration, like 30s or 5m"
		case strings.HasPrefix(why, "strconv.ParseInt: "):
			why = "write a whole number"
		case why == "parse error": // of a flag that is there or not
			return misuse(c, "--%s takes no value", name)
		}
		return misuse(c, "--%s %s: %s", name, strings.Trim(value, `"`), why)
	}
	if name, ok := strings.CutPrefix(text, "flag needs an argument: "); ok {
		return misuse(c, "--%s needs a value", strings.TrimLeft(name, "-"))
	}
	return misuse(c, "%s", text)
}

// unknownKind is the error for a kind that this golem does not have.
func unknownKind(verb, name string) error {
	return port.WithHint(fmt.Sprintf("%s: there is no kind %q", verb, name), meant(name, kindNames(), "golem explain lists the kinds there are"))
}

// meant is a hint: the known word that is most like the given one, if any is, and then more.
func meant(given string, known []string, more string) string {
	if like := scrolls.Likeliest(given, known); like != "" {
		return fmt.Sprintf("did you mean %s? %s", like, more)
	}
	return more
}

// knownLineage refuses a --name that the journal does not have.
func knownLineage(what, name string, snap *state.Snapshot) error {
	if name == "" || snap.Lineages[name] != nil {
		return nil
	}
	return unknownLineage(fmt.Sprintf("%s: there is no scroll named %q here", what, name), name, snap)
}

// neverApplied is the error for a lineage that a command needs, and that the journal does not have.
func neverApplied(command, name string, snap *state.Snapshot) error {
	return unknownLineage(fmt.Sprintf("%s: nothing was ever applied under the name %q here", command, name), name, snap)
}

func unknownLineage(what, name string, snap *state.Snapshot) error {
	return port.WithHint(what, meant(name, slices.Collect(maps.Keys(snap.Lineages)), "golem history lists the names there are"))
}

// unknownKey is the error for a key that is not in force.
func unknownKey(verb string, key scrolls.Key, snap *state.Snapshot) error {
	var keys []string
	for _, a := range snap.Applied {
		keys = append(keys, string(a.Key))
	}
	return port.WithHint(fmt.Sprintf("%s %s: golem manages no such key", verb, key), meant(string(key), keys, "golem state list shows the keys that golem manages"))
}

// unnamed is the error of a command that could not read the scroll to learn its name.
func unnamed(command string) error {
	return port.WithHint(
		command+": golem cannot read the scroll, so it does not know its name",
		"golem "+command+" --name NAME works without the scroll",
	)
}
