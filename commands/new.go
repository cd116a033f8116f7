package commands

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

	"github.com/urfave/cli/v3"

	"golem/commands/internal/display"
	"golem/plan"
	"golem/reconcilers"
	"golem/reconcilers/facts"
	"golem/reconcilers/port"
	"golem/scrolls"
	"golem/state"
)

func (a *app) newCommand() *cli.Command {
	return &cli.Command{
		Name: "new", Usage: "write a first scroll for this host", ArgsUsage: "[DIR]",
		Description: "Writes main.hcl into DIR, or into the current directory, with comments that explain\nit. It never overwrites a file.",
		Action:      a.act((*session).newScroll),
	}
}

// newScroll writes a small scroll to start from, into a directory that has none.
func (s *session) newScroll(context.Context) (err error) {
	dir, name := "", s.String("name")
	if s.job == nil { // else the other machine has the directory
		if dir, name, err = s.newPlace(); err != nil {
			return err
		}
	}
	if name, err = s.newName(name); err != nil {
		return err
	}
	text, err := s.firstScroll(name)
	if err != nil {
		return err
	}
	return s.writeFirst(dir, text)
}

// newPlace returns the directory of a new scroll, and the name that --name or the directory gives it; "" for none.
func (s *session) newPlace() (dir, name string, err error) {
	dir = cmp.Or(s.Args().First(), ".")
	switch {
	case s.Args().Len() > 1:
		return "", "", misuse(s.Command, "it takes one directory, not %d", s.Args().Len())
	case strings.HasSuffix(dir, ".hcl"):
		return "", "", misuse(s.Command, "it takes a directory, and writes main.hcl into it")
	}
	files, err := scrolls.Files(dir)
	if err != nil && !errors.Is(err, scrolls.ErrNoScroll) && !errors.Is(err, fs.ErrNotExist) {
		return "", "", err
	}
	if i := slices.IndexFunc(files, func(file string) bool { return !strings.HasSuffix(file, ".auto.vars.hcl") }); i >= 0 {
		return "", "", port.WithHint(
			fmt.Sprintf("new: there is a scroll already: %s", plan.Printable(files[i])),
			s.planCommandFor(dir)+" shows what it would change",
		)
	}
	if name = s.String("name"); name != "" || !s.Args().Present() {
		return dir, name, nil
	}
	abs, err := filepath.Abs(dir)
	if err != nil {
		return "", "", fmt.Errorf("find %s: %w", dir, err)
	}
	return dir, filepath.Base(abs), nil
}

func (s *session) writeFirst(dir, text string) error {
	return s.writeScroll(dir, text, "golem wrote %s. Edit it; %s shows what it would change.")
}

// writeScroll writes main.hcl into a directory, and says so in a sentence with places for the file and the command that
// plans it. The far end of --on prints the text instead, for the other machine to write.
func (s *session) writeScroll(dir, text, sentence string) error {
	if s.job != nil {
		_, err := s.out.WriteString(text)
		return err
	}
	file := filepath.Join(dir, "main.hcl")
	if err := create(file, text); err != nil {
		return err
	}
	return display.Sentence(fmt.Sprintf(sentence, file, s.planCommandFor(dir)))(s.printer())
}

// planCommandFor returns the command that plans the scroll in a directory.
func (s *session) planCommandFor(dir string) string {
	command := "golem plan"
	if s.IsSet("on") {
		command = "golem " + s.naming() + " plan"
	}
	if dir != "." {
		command += " " + dir
	}
	return plan.Printable(command)
}

// newName returns the name of a new scroll: the given one, or the host's. Another scroll of that name would be replaced by it.
func (s *session) newName(name string) (string, error) {
	name = cmp.Or(name, facts.Hostname(s.host))
	const choose = "--name NAME gives the new scroll another name"
	if err := scrolls.CheckName(name); err != nil {
		return "", port.WrapWithHint(fmt.Errorf("new: %w", err), choose)
	}
	snap, err := s.snapshot()
	if err != nil {
		return "", err
	}
	if slices.ContainsFunc(snap.Applied, func(a state.Applied) bool { return a.Lineage == name }) {
		return "", port.WithHint(fmt.Sprintf("new: golem manages a scroll named %q on this host already", name), choose)
	}
	return name, nil
}

// create writes a file that is not there yet, and its directory.
func create(file, text string) error {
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

// firstScroll is the text of a new scroll. It works as it stands, also for a user who may write only at home; what is
// commented out works on this host, too.
func (s *session) firstScroll(name string) (string, error) {
	path := "/etc/motd"
	if s.host.Booted && os.Geteuid() != 0 {
		home, err := os.UserHomeDir()
		if err != nil {
			return "", fmt.Errorf("find the home directory: %w", err)
		}
		path = filepath.Join(home, "hello.txt")
	}
	file := scrolls.WriteGlyph(reconcilers.KindOf("file").Kind, path, scrolls.Attrs{"content": "This host is configured by golem.\n"})
	glyphs := "# A file with this text. If you remove the block, the original comes back.\n" + string(file) +
		"\n# More to start from: remove the \"# \" in front. golem explain lists all kinds.\n"
	for _, more := range s.startingPoints() {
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

// startingPoints are glyphs that this host can have.
func (s *session) startingPoints() []string {
	all := []string{"line \"db\" {\n  path = \"/etc/hosts\"\n  line = \"10.0.0.5 db.internal\"\n}"}
	if port.ReadSmall(s.host, "/etc/debian_version") != "" {
		all = append(all, "apt \"curl\" {}")
	}
	if s.host.InitName() == "systemd" {
		all = append(all, "process \"greeting\" {\n  command  = [\"/usr/bin/logger\", \"hello from golem\"]\n  schedule = \"daily\"\n}")
	}
	return all
}

// A beginning is the error that there is no scroll, with how to get one.
type beginning struct{ error }

func (e beginning) Unwrap() error { return e.error }

// Hint shows what to write.
func (e beginning) Hint() string {
	return "golem new writes a first scroll. These five lines in a file main.hcl are one, too:\n" + shortest
}

const shortest = `name = "web"
file "/etc/motd" {
  content = "hello\n"
  mode    = "0644"
}`

// begin adds to the error that there is no scroll how to get one.
func (s *session) begin(err error) error {
	if errors.Is(err, scrolls.ErrNoScroll) {
		if _, missing := os.Stat(scrolls.InventoryFile); missing == nil && !s.IsSet("on") && !s.Args().Present() {
			return port.WrapWithHint(err, scrolls.InventoryFile+" is the inventory, and no scroll; did you mean --on @all?")
		}
		return beginning{err}
	}
	if path := s.Args().First(); path != "" && errors.Is(err, fs.ErrNotExist) {
		if _, gone := os.Stat(path); errors.Is(gone, fs.ErrNotExist) {
			return port.WrapWithHint(err, "give the path of a .hcl file, of its directory, or of a saved plan; golem new writes a first scroll")
		}
	}
	return err
}
