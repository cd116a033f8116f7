// Package scrollcmd implements the commands for writing and evaluating scrolls: new, add, fmt, validate, console,
// output and lsp. None of them applies anything.
package scrollcmd

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"io/fs"
	"os"
	"path/filepath"
	"slices"
	"strings"

	"golem/commands/command"
	"golem/commands/load"
	"golem/commands/remote"
	"golem/internal/phrases"
	"golem/plan"
	"golem/reconcilers/port"
	"golem/reconcilers/system/facts"
	"golem/scrolls"
	"golem/state"
)

// NewCommand defines golem new.
func NewCommand() *command.Spec {
	return &command.Spec{
		Name: "new", Usage: "write a first scroll for this host", ArgsUsage: "[DIR]",
		Description: "Writes main.hcl into DIR, or into the current directory, with comments that explain\nit. It never overwrites a file.",
		SingleHost:  true, Run: newScroll, RunRemote: newScrollRemote,
	}
}

// newScroll writes a starter scroll into a directory that has no scroll.
func newScroll(_ context.Context, env *command.Env) (err error) {
	dir, name := "", env.Global.Name
	if env.Job == nil { // under --on, the directory is on the controller
		if dir, name, err = targetDirAndName(env); err != nil {
			return err
		}
	}
	if name, err = chooseName(env, name); err != nil {
		return err
	}
	text, err := starterScroll(env, name)
	if err != nil {
		return err
	}
	return writeStarter(env, dir, text)
}

// newScrollRemote has the host of --on generate the starter scroll, and writes it on this machine.
func newScrollRemote(ctx context.Context, env *command.Env) error {
	f, err := remote.NewFleet(ctx, env, load.New(env), remote.NoScroll)
	if err != nil {
		return err
	}
	dir, name, err := targetDirAndName(env)
	if err != nil {
		return err
	}
	f.Command.Args, f.Command.Name = nil, name
	return remote.ExitError(f.CaptureOutput(ctx, func(text string) error { return writeStarter(env, dir, text) }))
}

// targetDirAndName returns the new scroll's directory and name. The name is --name, or else the base name of the
// directory argument, or "" if neither was given.
func targetDirAndName(env *command.Env) (dir, name string, err error) {
	dir = cmp.Or(env.Args.First(), ".")
	switch {
	case env.Args.Len() > 1:
		return "", "", env.Usagef("it takes one directory, not %d", env.Args.Len())
	case strings.HasSuffix(dir, ".hcl"):
		return "", "", env.Usagef("it takes a directory, and writes main.hcl into it")
	}
	files, err := scrolls.Files(dir)
	if err != nil && !errors.Is(err, scrolls.ErrNoScroll) && !errors.Is(err, fs.ErrNotExist) {
		return "", "", err
	}
	if i := slices.IndexFunc(files, func(file string) bool { return !strings.HasSuffix(file, ".auto.vars.hcl") }); i >= 0 {
		return "", "", phrases.WithHint(
			fmt.Sprintf("new: there is a scroll already: %s", plan.Printable(files[i])),
			PlanCommandLine(env, dir)+" shows what it would change",
		)
	}
	if name = env.Global.Name; name != "" || !env.Args.Present() {
		return dir, name, nil
	}
	abs, err := filepath.Abs(dir)
	if err != nil {
		return "", "", fmt.Errorf("find %s: %w", dir, err)
	}
	return dir, filepath.Base(abs), nil
}

func writeStarter(env *command.Env, dir, text string) error {
	return WriteScroll(env, dir, text, "golem wrote %s. Edit it; %s shows what it would change.")
}

// WriteScroll writes text to a new dir/main.hcl, and prints format with two arguments: the file's path and the golem
// plan command for it. A host under --on prints text instead, for the controller to write.
func WriteScroll(env *command.Env, dir, text, format string) error {
	if env.Job != nil {
		_, err := env.UI.Stdout.WriteString(text)
		return err
	}
	file := filepath.Join(dir, "main.hcl")
	if err := createFile(file, text); err != nil {
		return err
	}
	return env.UI.PrintSentence(fmt.Sprintf(format, file, PlanCommandLine(env, dir)))
}

// PlanCommandLine returns the command line that plans the scroll in dir, for use in messages.
func PlanCommandLine(env *command.Env, dir string) string {
	line := "golem plan"
	if env.IsRemote() {
		line = "golem " + env.HostFlagsText() + " plan"
	}
	if dir != "." {
		line += " " + dir
	}
	return plan.Printable(line)
}

// chooseName returns the new scroll's name, by default the hostname. It rejects a name already in use on the host,
// because applying the new scroll would replace the existing one.
func chooseName(env *command.Env, name string) (string, error) {
	name = cmp.Or(name, facts.Hostname(env.Host))
	const choose = "--name NAME gives the new scroll another name"
	if err := scrolls.CheckName(name); err != nil {
		return "", phrases.WrapWithHint(fmt.Errorf("new: %w", err), choose)
	}
	snap, err := env.Snapshot()
	if err != nil {
		return "", err
	}
	if slices.ContainsFunc(snap.Applied, func(a state.Applied) bool { return a.Lineage == name }) {
		return "", phrases.WithHint(fmt.Sprintf("new: golem manages a scroll named %q on this host already", name), choose)
	}
	return name, nil
}

// createFile writes a new file, creating its directory if needed. It never overwrites a file.
func createFile(file, text string) error {
	if err := os.MkdirAll(filepath.Dir(file), 0o755); err != nil {
		return fmt.Errorf("create directory: %w", err)
	}
	f, err := os.OpenFile(file, os.O_WRONLY|os.O_CREATE|os.O_EXCL, 0o644)
	if err != nil {
		return fmt.Errorf("write scroll: %w", err)
	}
	_, err = f.WriteString(text)
	if err = errors.Join(err, f.Close()); err != nil {
		return fmt.Errorf("write scroll: %w", errors.Join(err, os.Remove(file)))
	}
	return nil
}

// starterScroll returns the text of a new scroll. It applies as is, even without root, and its commented-out examples
// suit this host.
func starterScroll(env *command.Env, name string) (string, error) {
	path := "/etc/motd"
	if env.Host.Booted && os.Geteuid() != 0 {
		home, err := os.UserHomeDir()
		if err != nil {
			return "", fmt.Errorf("find the home directory: %w", err)
		}
		path = filepath.Join(home, "hello.txt")
	}
	file := scrolls.WriteGlyph(port.KindOf("file").Kind, path, scrolls.Attrs{"content": "This host is configured by golem.\n"})
	glyphs := "# A file with this text. If you remove the block, the original comes back.\n" + string(file) +
		"\n# More to start from: remove the \"# \" in front. golem explain lists all kinds.\n"
	for _, more := range exampleGlyphs(env) {
		glyphs += "#\n# " + strings.ReplaceAll(more, "\n", "\n# ") + "\n"
	}
	text := fmt.Sprintf(`# A scroll says what this host should have. Edit it, then run in its directory:
#
#   golem plan       show what would change
#   golem apply      show it, ask, and change it
#   golem destroy    undo all of it
name = %q

# If a run breaks something that worked before, golem rolls all of the run back.
policy { on_worse = "rollback" }

# This block is applied whole, or not at all. Add more such blocks below it:
# golem add prints them for golem's modules.
scroll "base" {
%s}
`, name, glyphs)
	indented, err := scrolls.Format([]byte(text), "main.hcl")
	return string(indented), err
}

func exampleGlyphs(env *command.Env) []string {
	all := []string{"line \"db\" {\n  path = \"/etc/hosts\"\n  line = \"10.0.0.5 db.internal\"\n}"}
	if port.ReadOrEmpty(env.Host, "/etc/debian_version") != "" {
		all = append(all, "apt \"curl\" {}")
	} else if port.ReadOrEmpty(env.Host, "/etc/dnf/dnf.conf") != "" {
		all = append(all, "dnf \"rsync\" {}")
	}
	if env.Host.InitName() == "systemd" {
		all = append(all, "process \"greeting\" {\n  command  = [\"/usr/bin/logger\", \"hello from golem\"]\n  schedule = \"daily\"\n}")
		all = append(all, `file "/etc/systemd/journald.conf.d/size.conf" { content = "[Journal]\nSystemMaxUse=200M\n" }`+"\n"+
			`service "systemd-journald.service" { restart_on = ["/etc/systemd/journald.conf.d"] }`)
	}
	return all
}
