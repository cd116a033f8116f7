package commands

import (
	"cmp"
	"context"
	"fmt"
	"os"
	"path/filepath"
	"slices"
	"strings"

	"github.com/urfave/cli/v3"

	"golem/commands/command"
	"golem/commands/display"
	"golem/commands/fleet"
	"golem/commands/help"
	"golem/commands/load"
	"golem/commands/ui"
	"golem/docs"
	"golem/internal/pattern"
	"golem/internal/phrases"
	"golem/plan"
	"golem/scrolls"
	"golem/state"
)

// init trims --help: it hides the global flags that a command ignores, and the "[ --flag … ]" suffix that the cli
// library adds to repeatable flags.
func init() {
	cli.HelpPrinter = help.Print
	describe, repeated := cli.FlagStringer, pattern.Of(` \[ --[^\]]* \]`)
	cli.FlagStringer = func(f cli.Flag) string { return repeated().ReplaceAllString(describe(f), "") }
}

func (a *app) versionCommand() *command.Spec {
	return &command.Spec{
		Name: "version", Usage: "say which golem this is", Flags: []cli.Flag{command.JSONFlag()},
		CheckArgs: command.NoArgs, NoHost: true,
		Run: func(context.Context, *command.Env) error { return a.printVersion() },
	}
}

func (a *app) printVersion() error {
	return a.ui.PrintResult("version", version, display.SentencePrinter("golem "+version))
}

func completionCommand() *command.Spec {
	return &command.Spec{
		Name: "completion", Usage: "print a shell completion script", ArgsUsage: "bash|zsh|fish",
		Description: "It completes commands, flags, and the inventory's hosts and groups. It also\ncompletes keys and revisions from the journal, if you may read it.",
		NoHost:      true,
		Run: func(_ context.Context, env *command.Env) error {
			shell := env.Args.First()
			if env.Args.Len() != 1 || !slices.Contains(help.Shells, shell) {
				return env.Usagef("it needs the name of a shell: %s", strings.Join(help.Shells, ", "))
			}
			script, err := docs.Files.ReadFile("completion/golem." + shell)
			if err != nil {
				return fmt.Errorf("print completion: %w", err)
			}
			_, err = env.UI.Stdout.Write(script)
			return err
		},
	}
}

// completeCommand defines the hidden command that the completion scripts call with the words typed so far. It prints
// one "word<TAB>description" line per completion of the last word, or nothing if that word is a file name.
func (a *app) completeCommand() *command.Spec {
	return &command.Spec{
		Name: "complete", Hidden: true, SkipFlagParsing: true, NoHost: true,
		Run: func(ctx context.Context, env *command.Env) error {
			words := env.Args.Slice()
			if len(words) > 0 && words[0] == "--" {
				words = words[1:]
			}
			// A wrapper script or an alias may have put these flags before "complete".
			given := map[string]string{"root": env.Global.Root, "state": env.Global.State, "inventory": env.Global.Inventory}
			sources := help.Sources{OpenJournal: readJournal, ReadInventory: func(path string) *scrolls.Inventory { return readInventory(ctx, path) }}
			for _, offer := range help.Complete(a.root, given, words, sources) {
				if _, err := fmt.Fprintf(a.ui.Stdout, "%s\t%s\n", offer.Word, offer.Description); err != nil {
					return err
				}
			}
			return nil
		},
	}
}

// manualCommand defines the hidden command that generates man pages from the help texts, for packaging.
func (a *app) manualCommand() *command.Spec {
	return &command.Spec{
		Name: "manual", Hidden: true, Usage: "write golem's manual pages", ArgsUsage: "DIR",
		CheckArgs: command.ExactArgs(1, "it needs a directory"), NoHost: true,
		Run: func(_ context.Context, env *command.Env) error {
			for name, text := range help.Manual(a.newRoot(""), version) {
				if err := os.WriteFile(filepath.Join(env.Args.First(), name+".1"), []byte(text), 0o644); err != nil {
					return fmt.Errorf("write manual page: %w", err)
				}
			}
			return nil
		},
	}
}

func explainCommand() *command.Spec {
	return &command.Spec{
		Name: "explain", Usage: "explain a kind, a function, a keyword, a module or a topic", ArgsUsage: "[WORD]",
		Description: "Without a WORD it lists the kinds, and the other words that it knows.",
		NoHost:      true, Run: explain,
	}
}

func explain(_ context.Context, env *command.Env) error {
	if !env.Args.Present() {
		return help.ListKinds(env.UI.Printer(), ui.TerminalWidth(env.UI.Stdout))
	}
	if env.Args.Len() > 1 {
		return env.Usagef("it takes one name, not %d", env.Args.Len())
	}
	name := env.Args.First()
	text, err := help.Explain(name)
	if err != nil {
		return err
	}
	if text == "" {
		return unknownTopicError(name)
	}
	if width := ui.TerminalWidth(env.UI.Stdout); width > 0 {
		text = help.LayOutPage(text, max(width, 40))
	}
	return env.UI.Printer().Printf("%s", text)
}

func unknownTopicError(name string) error {
	nearest, err := help.Nearest(name)
	if err != nil {
		return err
	}
	hint := "golem explain lists all topics"
	if len(nearest) > 0 {
		hint = "nearest: " + strings.Join(nearest, ", ") + "; " + hint
	}
	return phrases.WithHint(fmt.Sprintf("explain: there is no topic %q", name), hint)
}

func schemaCommand() *command.Spec {
	var opts struct{ snippets bool }
	return &command.Spec{
		Name: "schema", Usage: "describe the language for editors and other programs",
		Description: "Prints a JSON Schema of a scroll's blocks and arguments.",
		Flags: []cli.Flag{
			command.BoolFlag(&opts.snippets, "snippets", "print snippets, as VS Code and Neovim take them"),
		},
		CheckArgs: command.NoArgs, NoHost: true,
		Run: func(_ context.Context, env *command.Env) error {
			if !opts.snippets {
				return plan.WriteJSON(env.UI.Stdout, help.Schema())
			}
			all, err := help.Snippets()
			if err != nil {
				return err
			}
			return plan.WriteJSON(env.UI.Stdout, all)
		},
	}
}

// cutHelpsAllFlag takes --all out of a call of golem's own help. As a flag of the root, it would hide that of other commands.
func cutHelpsAllFlag(args []string) (rest []string, found bool) {
	rest = slices.DeleteFunc(slices.Clone(args), func(arg string) bool { return arg == "--all" })
	if peekCommandName(rest) == "help" || slices.Equal(rest, []string{"--help"}) || slices.Equal(rest, []string{"-h"}) {
		return rest, len(rest) < len(args)
	}
	return args, false
}

// showHelp runs golem help COMMAND as golem COMMAND --help.
func (a *app) showHelp(words []string) error {
	root := a.newRoot("") // build a new root command: a.root has already parsed its arguments
	words = slices.DeleteFunc(slices.Clone(words), func(word string) bool { return word == "help" })
	at := root
	for _, word := range words {
		next := at.Command(word)
		if next == nil {
			return unknownCommandError(at, word)
		}
		at = next
	}
	return root.Run(context.Background(), slices.Concat([]string{root.Name}, words, []string{"--help"}))
}

// readInventory reads the inventory for shell completion, which cannot show errors. It returns nil for one of Ansible,
// which may run programs and query a cloud.
func readInventory(ctx context.Context, path string) *scrolls.Inventory {
	if path = cmp.Or(path, load.FindInventory(".")); !strings.HasSuffix(path, ".hcl") {
		return nil
	}
	inventory, _ := fleet.ReadInventory(ctx, path)
	return inventory
}

// readJournal opens the journal for shell completion, given the values of --root and --state.
func readJournal(root, journal string) (*state.Reader, error) {
	env := &command.Env{Global: command.GlobalOptions{Root: root, State: cmp.Or(journal, os.Getenv("GOLEM_STATE"))}}
	if err := env.OpenHost(); err != nil {
		return nil, err
	}
	return env.OpenReader()
}
