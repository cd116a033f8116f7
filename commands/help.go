package commands

import (
	"cmp"
	"context"
	"fmt"
	"maps"
	"os"
	"path/filepath"
	"slices"
	"strings"

	"github.com/urfave/cli/v3"

	"golem/commands/internal/help"
	"golem/docs"
	"golem/plan"
	"golem/reconcilers/port"
	"golem/scrolls"
	"golem/state"
)

func (a *app) completionCommand() *cli.Command {
	return &cli.Command{
		Name: "completion", Usage: "print a shell completion script", ArgsUsage: "bash|zsh|fish",
		Description: "It completes commands and flags, and keys and revisions from the journal, if you\nmay read it.",
		Action: func(_ context.Context, c *cli.Command) error {
			shell := c.Args().First()
			if c.Args().Len() != 1 || !slices.Contains(help.Shells, shell) {
				return misuse(c, "it needs the name of a shell: %s", strings.Join(help.Shells, ", "))
			}
			script, err := docs.Files.ReadFile("completion/golem." + shell)
			if err != nil {
				return fmt.Errorf("print completion: %w", err)
			}
			_, err = a.out.Write(script)
			return err
		},
	}
}

// completeCommand is what the shells' scripts call with the words so far. It prints the completions of the last word,
// each with a tab and a description, and nothing for a file's name.
func (a *app) completeCommand() *cli.Command {
	return &cli.Command{
		Name: "complete", Hidden: true, SkipFlagParsing: true,
		Action: func(_ context.Context, c *cli.Command) error {
			words := c.Args().Slice()
			if len(words) > 0 && words[0] == "--" {
				words = words[1:]
			}
			// Flags of this very command are those of a wrapper or an alias.
			given := map[string]string{"root": c.String("root"), "state": c.String("state")}
			for _, offer := range help.Complete(c.Root(), given, words, readJournal) {
				if _, err := fmt.Fprintf(a.out, "%s\t%s\n", offer.Word, offer.Description); err != nil {
					return err
				}
			}
			return nil
		},
	}
}

// manualCommand writes the manual's pages from the text of --help. Packages are built with it.
func (a *app) manualCommand() *cli.Command {
	return &cli.Command{
		Name: "manual", Hidden: true, Usage: "write golem's manual pages", ArgsUsage: "DIR",
		Action: takes(1, "it needs a directory", func(_ context.Context, c *cli.Command) error {
			for name, text := range help.Manual(a.command(""), version) {
				if err := os.WriteFile(filepath.Join(c.Args().First(), name+".1"), []byte(text), 0o644); err != nil {
					return fmt.Errorf("write manual page: %w", err)
				}
			}
			return nil
		}),
	}
}

func (a *app) explainCommand() *cli.Command {
	return &cli.Command{
		Name: "explain", Usage: "explain a kind, a function, a keyword, a module or a topic", ArgsUsage: "[WORD]",
		Description: "Without a WORD it lists the kinds, and the other words that it knows.",
		Action:      a.explain,
	}
}

func (a *app) explain(_ context.Context, c *cli.Command) error {
	if !c.Args().Present() {
		return help.ListKinds(a.printer(), columns(a.out))
	}
	if c.Args().Len() > 1 {
		return misuse(c, "it takes one name, not %d", c.Args().Len())
	}
	name := c.Args().First()
	text, err := help.Explain(name)
	if err != nil {
		return err
	}
	if text == "" {
		known := slices.Concat(kindNames(), slices.Collect(maps.Keys(help.LanguageWords())), help.Topics(), scrolls.FunctionNames())
		return port.WithHint(fmt.Sprintf("explain: there is no kind %q", name), meant(name, known, "golem explain lists the kinds there are"))
	}
	if width := columns(a.out); width > 0 {
		text = help.LayOutPage(text, max(width, 40))
	}
	return a.printer().Printf("%s", text)
}

func (a *app) schemaCommand() *cli.Command {
	return &cli.Command{
		Name: "schema", Usage: "describe the language for editors and other programs",
		Description: "Prints a JSON Schema of a scroll's blocks and arguments.",
		Flags: []cli.Flag{
			&cli.BoolFlag{Name: "snippets", Usage: "print snippets, as VS Code and Neovim take them"},
		},
		Action: withoutArgs(func(_ context.Context, c *cli.Command) error {
			if !c.Bool("snippets") {
				return plan.WriteJSON(a.out, help.Schema())
			}
			all, err := help.Snippets()
			if err != nil {
				return err
			}
			return plan.WriteJSON(a.out, all)
		}),
	}
}

// showHelp is golem help COMMAND, which is golem COMMAND --help.
func (a *app) showHelp(words []string) error {
	root := a.command("") // anew: the one that runs has taken in its arguments
	words = slices.DeleteFunc(slices.Clone(words), func(word string) bool { return word == "help" })
	at := root
	for _, word := range words {
		next := at.Command(word)
		if next == nil {
			return unknownCommand(at, word)
		}
		at = next
	}
	return root.Run(context.Background(), slices.Concat([]string{root.Name}, words, []string{"--help"}))
}

// readJournal opens the journal that a command line's --root and --state name.
func readJournal(root, journal string) (*state.Reader, error) {
	s, err := openAt(root, cmp.Or(journal, os.Getenv("GOLEM_STATE")))
	if err != nil {
		return nil, err
	}
	return s.read()
}
