package scrollcmd

import (
	"context"
	"path/filepath"
	"runtime"

	"github.com/urfave/cli/v3"

	"golem/commands/command"
	"golem/commands/fleet"
	"golem/commands/help"
	"golem/commands/load"
	"golem/commands/lsp"
	"golem/scrolls"
)

// LSPCommand defines golem lsp.
func LSPCommand() *command.Spec {
	return &command.Spec{
		Name: "lsp", Usage: "answer an editor: completion, descriptions, and what is wrong",
		Description: "An editor starts it, and talks to it by the Language Server Protocol on standard\ninput and output.",
		Flags:       []cli.Flag{&cli.BoolFlag{Name: "stdio", Hidden: true, Usage: "as editors ask for it; there is no other way"}},
		CheckArgs:   command.NoArgs, NoHost: runtime.GOOS != "linux",
		Prepare: command.CheckGlobalFlags, Run: serveEditor, RunRemote: command.LocalOnly,
	}
}

func serveEditor(ctx context.Context, env *command.Env) error {
	language, err := help.Page("language.md")
	if err != nil {
		return err
	}
	settings := scrolls.HostFile
	if env.Host != nil {
		settings = env.SettingsPath()
	}
	return lsp.Serve(ctx, env.UI.Stdin, env.UI.Stdout, lsp.Golem{
		Version: env.Version, Language: language, Settings: settings,
		Explains: func(word string) bool { return help.KeywordHeadings()[word] != "" },
		LoadOpen: func(ctx context.Context, scroll string, texts map[string]string) error {
			return loadForEditor(ctx, env, scroll, texts)
		},
	})
}

// loadForEditor loads a scroll for the first inventory host that uses it, or else for this machine. texts holds the
// editor's unsaved files. The load's warnings are returned like its errors.
func loadForEditor(ctx context.Context, env *command.Env, scroll string, texts map[string]string) error {
	if filepath.Base(scroll) == scrolls.InventoryFile {
		_, err := fleet.ReadInventory(ctx, scroll)
		return err
	}
	loader := load.New(env) // use a new Loader each time, because the inventory may have been edited
	loader.ValidateOnly = true
	members, err := loader.HostsForScroll(ctx, scroll)
	if err != nil {
		return err
	}
	o := loader.OfflineOptions(ctx, append(members, nil)[0])
	hasKey := scrolls.CheckKey(scroll, o) == nil // only an offline load goes on without the secrets
	if len(members) == 0 && env.Host != nil && hasKey {
		o = loader.LocalOptions(ctx)
		o.Inventory = loader.Inventory
	}
	o.Unsaved, o.AllowUnset = texts, true
	loaded, err := scrolls.Load(scroll, o)
	if err == nil && len(loaded.Warnings) > 0 {
		return loaded.Warn(loaded.Warnings...)
	}
	return err
}
