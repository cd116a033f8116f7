package commands

import (
	"context"
	"path/filepath"
	"runtime"

	"github.com/urfave/cli/v3"

	"golem/commands/editors"
	"golem/commands/internal/fleet"
	"golem/commands/internal/help"
	"golem/scrolls"
)

func (a *app) lspCommand() *cli.Command {
	return &cli.Command{
		Name: "lsp", Usage: "answer an editor: completion, descriptions, and what is wrong",
		Description: "An editor starts it, and talks to it by the Language Server Protocol on standard\ninput and output.",
		Flags:       []cli.Flag{&cli.BoolFlag{Name: "stdio", Hidden: true, Usage: "as editors ask for it; there is no other way"}},
		Action: withoutArgs(func(ctx context.Context, c *cli.Command) error {
			if runtime.GOOS == "linux" {
				return a.act((*session).serveEditor)(ctx, c)
			}
			s, err := a.openHostless(c)
			if err != nil {
				return err
			}
			return s.serveEditor(ctx)
		}),
	}
}

func (s *session) serveEditor(ctx context.Context) error {
	language, err := help.Page("language.md")
	if err != nil {
		return err
	}
	settings := "/etc/golem/golem.hcl"
	if s.host != nil {
		settings = s.hostPolicy()
	}
	return editors.Serve(ctx, s.stdin, s.out, editors.Golem{
		Version: version, Language: language, Settings: settings,
		Explains: func(word string) bool { return help.LanguageWords()[word] != "" },
		LoadOpen: s.loadForEditor,
	})
}

// loadForEditor loads a scroll for the first host of the inventory that has it, or else for this machine.
func (s *session) loadForEditor(ctx context.Context, scroll string, texts map[string]string) error {
	if filepath.Base(scroll) == scrolls.InventoryFile {
		_, err := fleet.ReadInventory(ctx, scroll)
		return err
	}
	own := *s // the inventory may have been edited, too
	members, err := own.membersFor(ctx, scroll)
	if err != nil {
		return err
	}
	o := own.offlineOptions(ctx, append(members, nil)[0])
	if len(members) == 0 && s.host != nil {
		o = own.loadOptions(ctx)
		o.Inventory = own.inventory
	}
	o.Unsaved, o.AllowUnset = texts, true
	_, err = scrolls.Load(scroll, o)
	return err
}
