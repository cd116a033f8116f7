package commands

import (
	"cmp"
	"context"
	"fmt"
	"slices"
	"strings"

	"github.com/urfave/cli/v3"

	"golem/commands/command"
	"golem/commands/help"
	"golem/internal/phrases"
	"golem/scrolls"
)

// handleUsageErrors makes c and its subcommands return a one-line usage error instead of printing their help.
func (a *app) handleUsageErrors(c *cli.Command) {
	c.OnUsageError = func(_ context.Context, c *cli.Command, err error, _ bool) error {
		return cmp.Or(checkCommandExists(c.Root(), a.args), rewordFlagError(c, err))
	}
	c.DisableSliceFlagSeparator = true // a key, and a variable's value, may hold commas
	for _, sub := range c.Commands {
		sub.HideHelpCommand = true
		a.handleUsageErrors(sub)
	}
}

const backupHint = "golem restic backs up the host's data (see golem explain backup); golem state backup copies the journal; " +
	"golem backups lists the files that golem saved before it replaced them"

// foreignCommandHints maps commands of other tools, mostly terraform's, to golem's equivalent.
func foreignCommandHints() map[string]string {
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
		"golem run":          "golem --on @all exec -- COMMAND runs a command on hosts; golem apply applies a scroll",
		"golem diff":         "golem plan shows what would change, golem show what changed",
		"golem disable":      "golem pause REASON stops unattended runs",
		"golem unpause":      "golem resume ends a pause",
		"golem list":         "golem state list shows the keys that golem manages",
		"golem lint":         "golem validate checks a scroll, golem fmt --check its format",
		"golem doctor":       "golem state check verifies the journal",
		"golem backup":       backupHint,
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

// foreignFlagHints maps flags of other tools to golem's equivalent.
func foreignFlagHints() map[string]string {
	const (
		asksNothing  = "this command asks for no approval"
		selectsPart  = "--target LEAF or --target KEY selects a part of the scroll"
		selectsHosts = "--on HOST or --on @GROUP selects hosts"
		setsVariable = "--var NAME=VALUE, or --var-file FILE"
	)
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
		"yes":                 asksNothing,
		"y":                   asksNothing,
		"only":                selectsPart,
		"tags":                selectsPart,
		"t":                   selectsPart,
		"skip-tags":           "--exclude LEAF leaves a part of the scroll out",
		"limit":               selectsHosts,
		"l":                   selectsHosts,
		"check":               "golem plan shows what apply would do",
		"diff":                "every plan shows its diffs; --verbose shows them whole",
		"extra-vars":          setsVariable,
		"e":                   setsVariable,
		"i":                   "--inventory FILE",
		"become":              "--sudo, with --on",
		"force":               "use --auto-approve; a policy allows many removals",
		"verbose":             "golem plan, apply and show have it",
	}
}

func unknownCommandError(c *cli.Command, name string) error {
	err := command.Usagef(c, "there is no command %q", name)
	if hint := foreignCommandHints()[c.FullName()+" "+name]; hint != "" {
		return phrases.WithHint(err.Message, hint)
	}
	var known []string
	for _, sub := range c.VisibleCommands() {
		known = append(known, sub.Name)
	}
	if like := scrolls.Likeliest(name, known); like != "" {
		err.Message += fmt.Sprintf("; did you mean %q?", like)
	}
	return err
}

// checkCommandExists returns an error if an unknown command precedes the first unknown flag. The cli library would
// report the flag, because it parses flags first.
func checkCommandExists(root *cli.Command, args []string) error {
	if at, word := help.FindUnknownCommand(root, args); at != nil && word != "help" {
		return unknownCommandError(at, word)
	}
	return nil
}

// isHelpFlag reports whether a word of the command line is --help or its short form.
func isHelpFlag(arg string) bool { return arg == "--help" || arg == "-h" }

// rewordFlagError turns a parse error of the cli library into a usage error. The library has no error types, so the
// flag's name and value have to be cut out of its message.
func rewordFlagError(c *cli.Command, parseErr error) error {
	text := parseErr.Error()
	if name, ok := strings.CutPrefix(text, "flag provided but not defined: -"); ok {
		name, _, _ = strings.Cut(strings.TrimLeft(name, "-"), "=")
		dashes := "--"
		if len(name) == 1 {
			dashes = "-"
		}
		err := command.Usagef(c, "there is no flag %s%s", dashes, name)
		if c.Name == "exec" && dashes == "-" {
			return phrases.WithHint(err.Message, "write -- before the command: golem --on @all exec -- ls -l")
		}
		if hint := foreignFlagHints()[name]; hint != "" {
			return phrases.WithHint(err.Message, hint)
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
		case why == "can't duplicate this flag":
			return command.Usagef(c, "--%s is given twice; run one command for each", name)
		case why == "parse error": // a boolean flag
			return command.Usagef(c, "--%s takes no value", name)
		}
		return command.Usagef(c, "--%s %s: %s", name, strings.Trim(value, `"`), why)
	}
	if name, ok := strings.CutPrefix(text, "flag needs an argument: "); ok {
		return command.Usagef(c, "--%s needs a value", strings.TrimLeft(name, "-"))
	}
	return command.Usagef(c, "%s", text)
}

// moveFlagsAfterCommand lets users write a command's flags before its name, as in golem --target nginx plan.
func moveFlagsAfterCommand(root *cli.Command, args []string) []string {
	var common, own []string
	rest := args
	for len(rest) > 0 && len(rest[0]) > 1 && rest[0][0] == '-' && rest[0] != "--" {
		name, _, hasValue := strings.Cut(strings.TrimLeft(rest[0], "-"), "=")
		flag, to := findFlag(root, name, false), &common
		if flag == nil {
			flag, to = findFlag(root, name, true), &own
		}
		if flag == nil {
			return args // the parser reports the unknown flag
		}
		n := min(flagArgCount(flag, hasValue), len(rest))
		*to, rest = append(*to, rest[:n]...), rest[n:]
	}
	words := 0
	for at := root; words < len(rest) && at.Command(rest[words]) != nil; words++ {
		at = at.Command(rest[words])
	}
	if words == 0 {
		return args
	}
	return slices.Concat(common, rest[:words], own, rest[words:])
}

func findFlag(c *cli.Command, name string, recursive bool) cli.Flag {
	if i := slices.IndexFunc(c.Flags, func(f cli.Flag) bool { return slices.Contains(f.Names(), name) }); i >= 0 {
		return c.Flags[i]
	}
	if recursive {
		for _, sub := range c.Commands {
			if f := findFlag(sub, name, true); f != nil {
				return f
			}
		}
	}
	return nil
}

// flagArgCount returns how many arguments a flag occupies. hasValue means that it is written as --name=value.
func flagArgCount(flag cli.Flag, hasValue bool) int {
	if !hasValue && flag.(cli.DocGenerationFlag).TakesValue() {
		return 2
	}
	return 1
}

// peekCommandName returns the first argument after the global flags, so that the caller can build just that command. It
// returns "" if all commands are needed.
func peekCommandName(args []string) string {
	var common cli.Command
	for len(args) > 0 && strings.HasPrefix(args[0], "--") {
		if common.Flags == nil {
			common.Flags = command.GlobalFlags()
		}
		name, _, valued := strings.Cut(args[0][2:], "=")
		flag := findFlag(&common, name, false)
		if flag == nil {
			return ""
		}
		args = args[min(flagArgCount(flag, valued), len(args)):]
	}
	if len(args) == 0 || args[0] == "complete" { // completion lists the other commands
		return ""
	}
	return args[0]
}
