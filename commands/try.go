package commands

import (
	"context"
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"strings"

	"github.com/mattn/go-isatty"
	"github.com/urfave/cli/v3"

	"golem/commands/internal/display"
	"golem/plan"
	"golem/reconcilers"
	"golem/reconcilers/capture"
	"golem/reconcilers/host"
	"golem/reconcilers/port"
	"golem/scrolls"
)

func (a *app) tryCommand() *cli.Command {
	return &cli.Command{
		Name: "try", Usage: "show what a command changes before it does; then undo it exactly", ArgsUsage: "-- COMMAND…",
		Description: "Runs COMMAND on a copy of this host, shows which files it changed, and asks.\nAfter \"yes\", golem puts them in " +
			"place, and golem destroy --name NAME undoes them exactly.\nAfter \"no\", nothing has changed. What the command does over the network is " +
			"real.\nExit codes are those of apply.",
		Flags: []cli.Flag{
			jsonFlag(), verboseFlag(), approveFlag(), confirmFlag(),
			&cli.StringFlag{Name: "hcl", Usage: "write a scroll with it into `DIR`, and run nothing"},
		},
		Action: a.act((*session).try),
	}
}

// try runs a command over layers, and then applies a scroll that has just this command.
func (s *session) try(ctx context.Context) error {
	argv := s.Args().Slice()
	if len(argv) == 0 {
		return misuse(s.Command, "which command? golem try -- make install")
	}
	if !s.IsSet("hcl") {
		if err := s.mayTry(argv); err != nil {
			return err
		}
	}
	name, err := s.tryName(argv)
	if err != nil {
		return err
	}
	text, err := tryScroll(name, argv)
	if err != nil {
		return err
	}
	if dir := s.String("hcl"); s.IsSet("hcl") {
		file := filepath.Join(dir, "main.hcl")
		if err := create(file, text); err != nil {
			return err
		}
		return display.Sentence(fmt.Sprintf("golem wrote %s; %s shows what it would do.", file, planOf(dir)))(s.printer())
	}
	if tty, err := os.OpenFile("/dev/tty", os.O_RDWR, 0); err == nil { // from cron there is none
		defer tty.Close()
		s.host.Terminal, s.stdin = tty, tty
	}
	g := goal{command: "try", lineage: name, tries: true}
	if g.scroll, err = s.loadText(ctx, text); err != nil {
		return err
	}
	g.policies = g.scroll.Policies
	return s.enact(ctx, g)
}

// mayTry says why a command cannot be tried here; nil if it can.
func (s *session) mayTry(argv []string) error {
	// Behind a pipe, what reads the output is not in the layer: `golem try -- curl … | sh` installs for real.
	if !s.Bool("auto-approve") && !isatty.IsTerminal(s.out.Fd()) {
		return port.WithHint(
			"try: its output goes to another program or a file, and only the command itself runs on a copy of this host",
			"put the whole line inside: golem try -- sh -c "+quoteLine(argv)+"; or add --auto-approve",
		)
	}
	if !s.host.Booted {
		return misuse(s.Command, "--root names a file tree, and a command needs a host that runs")
	}
	if os.Geteuid() != 0 {
		return port.WithHint("try: only root can run a command on a copy of this host", "run it with sudo: the command is root's then, too")
	}
	return nil
}

// quoteLine spells a command as an argument of sh -c, with the rest of a pipe still to be written.
func quoteLine(argv []string) string {
	return "'" + strings.ReplaceAll(host.CommandText(argv), "'", `'\''`) + " | …'"
}

// tryName returns a name for what a command does: that of --name, or one by the program that no scroll has.
func (s *session) tryName(argv []string) (string, error) {
	snap, err := s.snapshot()
	if err != nil {
		return "", err
	}
	taken := func(name string) bool {
		for _, a := range snap.Applied {
			if a.Lineage == name || a.Key == scrolls.MakeKey("command", name) {
				return true
			}
		}
		return false
	}
	name := s.String("name")
	if name != "" {
		if taken(name) {
			return "", port.WithHint(fmt.Sprintf("try: golem manages %q on this host already", name), "golem destroy --name "+name+" undoes it; or take another --name")
		}
		return name, scrolls.CheckName(name)
	}
	program := strings.Map(func(r rune) rune {
		if r >= 'a' && r <= 'z' || r >= 'A' && r <= 'Z' || r >= '0' && r <= '9' || r == '-' || r == '_' {
			return r
		}
		return '-'
	}, filepath.Base(argv[0]))
	for i := 1; ; i++ {
		if name = "try-" + program; i > 1 {
			name += fmt.Sprint("-", i)
		}
		if !taken(name) {
			return name, scrolls.CheckName(name)
		}
	}
}

// tryScroll is the scroll that has just one captured command.
func tryScroll(name string, argv []string) (string, error) {
	for _, word := range argv {
		if !scrolls.Spellable(word) {
			return "", errors.New("try: a word of the command is no UTF-8, and no scroll could hold it")
		}
	}
	dir, err := os.Getwd()
	if err != nil {
		return "", fmt.Errorf("try: find the current directory: %w", err)
	}
	attrs := scrolls.Attrs{"run": port.AnyList(argv), "capture": true, "dir": dir}
	return fmt.Sprintf("name = %q\n\n%s", name, scrolls.WriteGlyph(reconcilers.KindOf("command").Kind, name, attrs)), nil
}

// loadText loads a scroll that is in no file.
func (s *session) loadText(ctx context.Context, text string) (*scrolls.Scroll, error) {
	dir, err := os.MkdirTemp("", "golem-try-")
	if err != nil {
		return nil, fmt.Errorf("try: %w", err)
	}
	defer os.RemoveAll(dir)
	if err := os.WriteFile(filepath.Join(dir, "main.hcl"), []byte(text), 0o600); err != nil {
		return nil, fmt.Errorf("try: %w", err)
	}
	o := s.loadOptions(ctx)
	o.Name, o.Vars, o.VarFiles = "", nil, nil
	scroll, err := scrolls.Load(dir, o)
	if err != nil {
		return nil, err
	}
	scroll.Source = "golem try"
	return scroll, nil
}

// checkTried refuses a plan with a tried command that installed packages: it can only be looked at.
func checkTried(p *plan.Plan) error {
	for c := range p.EachChange {
		if names, ok := port.Fields(c.After)["packages"].([]string); ok {
			return &capture.PackagesError{Names: names}
		}
	}
	return nil
}
