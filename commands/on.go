package commands

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"io"
	"os"
	"slices"
	"strings"
	"sync"

	"github.com/urfave/cli/v3"

	"golem/commands/internal/fleet"
	"golem/reconcilers/host"
	"golem/scrolls"
)

// With --on, a command runs on other hosts. This file is this machine's side of it, and farend.go is the hosts'.

// onFlags say on which hosts any command works.
func onFlags() []cli.Flag {
	return []cli.Flag{
		&cli.StringSliceFlag{Name: "on", Usage: "work on `HOST`, @GROUP or @all by ssh; may be repeated"},
		&cli.StringFlag{Name: "inventory", Usage: "read hosts from `FILE`, not from " + scrolls.InventoryFile},
		&cli.BoolFlag{Name: "sudo", Usage: "with --on, become root by sudo"},
		&cli.IntFlag{Name: "parallel", Usage: "with --on, work on `N` hosts at once", Value: 8, HideDefault: true},
	}
}

// rolloutFlags say how a run goes over many hosts.
func rolloutFlags() []cli.Flag {
	return []cli.Flag{
		&cli.StringFlag{Name: "batch", Usage: "with --on, apply to `N` hosts, or 25%, at a time"},
		&cli.IntFlag{Name: "max-failures", Usage: "with --on, stop after more than `N` failed hosts", HideDefault: true},
		&cli.BoolFlag{Name: "rollback-all", Usage: "with --on, roll all hosts back if one fails"},
	}
}

var (
	// needOn are the flags that mean nothing without --on.
	needOn = []string{"sudo", "batch", "max-failures", "rollback-all", "reboot-timeout", "save"}
	// stayHere are the flags that no host is told: it gets the loaded scroll, and no variable.
	stayHere = slices.Concat(needOn, []string{"on", "inventory", "parallel", "var", "var-file", "identity", "no-color", "name", "scroll", "help", "version"})
	// onlyRead are the commands, beside plan, that change nothing on a host.
	onlyRead = []string{"status", "history", "show", "graph", "output", "secret", "state list", "state show", "state check", "state export", "backups list", "backups show", "kept list", "kept show"}
)

// checkWithoutOn refuses a flag that would be ignored on this host.
func checkWithoutOn(c *cli.Command) error {
	for _, name := range needOn {
		if c.IsSet(name) {
			return misuse(c, "--%s goes with --on", name)
		}
	}
	return nil
}

// onHosts runs the command on the hosts that --on names.
func (s *session) onHosts(ctx context.Context) error {
	if err := s.checkOn(); err != nil {
		return err
	}
	f, err := s.newFleet(ctx)
	if err != nil {
		return err
	}
	writesHere := s.Name == "adopt" && s.IsSet("out")
	takesOneHost := slices.Contains([]string{"try", "console", "new"}, s.Name) || s.streamsJournal() || writesHere
	if len(f.Hosts) > 1 && takesOneHost {
		return misuse(s.Command, "it works on one host, and --on names %d", len(f.Hosts))
	}
	if s.namesSavedPlan() {
		if err := s.giveSaved(f); err != nil {
			return err
		}
		defer f.Saved.Close()
	} else if f.Load, err = s.fleetLoader(ctx, f.Hosts); err != nil {
		return err
	}
	run := f.Pass
	switch strings.Join(f.Command.Words, " ") {
	case "status":
		run = f.Status
	case "plan":
		run = f.Plan
	case "apply", "destroy", "rollback", "upgrade":
		run = f.Apply
	case "try":
		if run = f.Try; s.IsSet("hcl") {
			run = func(ctx context.Context) (int, error) { return f.Fetch(ctx, s.writeTried) }
		}
	case "adopt":
		if s.IsSet("out") {
			if err := s.checkScanDir(); err != nil {
				return err
			}
			run = func(ctx context.Context) (int, error) { return f.Fetch(ctx, s.receiveScan) }
		}
	case "new":
		dir, name, err := s.newPlace()
		if err != nil {
			return err
		}
		f.Command.Args, f.Command.Name = nil, name
		run = func(ctx context.Context) (int, error) {
			return f.Fetch(ctx, func(text string) error { return s.writeFirst(dir, text) })
		}
	case "output":
		run = func(ctx context.Context) (int, error) { return s.outputOn(ctx, f) }
	case "console":
		return f.Visit(ctx, func(h *fleet.Host, r fleet.Remote) error {
			path, err := s.scrollOf(h.Member)
			if err != nil {
				return err
			}
			return s.consoleOn(ctx, path, s.remoteOptions(ctx, h, r))
		})
	}
	code, err := run(ctx)
	if err == nil && code != exitDone {
		return exitCode(code)
	}
	return err
}

// checkOn refuses a command line that cannot work with --on, before any host is reached.
func (s *session) checkOn() error {
	runs := slices.Contains([]string{"apply", "destroy", "rollback", "try", "upgrade"}, s.Name)
	asks := runs && !s.namesSavedPlan() && !s.IsSet("hcl")
	switch {
	case slices.Contains([]string{"return", "begin-reboot", "finish-reboot", "lsp"}, s.Name):
		return misuse(s.Command, "it works on this machine only, so it does not go with --on")
	case s.IsSet("out") && s.String("out") == "":
		return misuse(s.Command, "--out is empty; perhaps a variable in it is not set")
	case asks && s.Bool("json") && !s.Bool("auto-approve"):
		return misuse(s.Command, "--json cannot ask for approval; add --auto-approve")
	case s.Int("parallel") < 1:
		return misuse(s.Command, "--parallel is how many hosts work at once, 1 or more")
	case s.Int("max-failures") < 0:
		return misuse(s.Command, "--max-failures is how many hosts may fail, 0 or more")
	case s.Bool("upgrade") && s.Bool("rollback-all"):
		return misuse(s.Command, "--rollback-all does not go with --upgrade: only a new upgrade undoes the rollback of one")
	case s.Name == "rollback" && s.IsSet("name") && s.Args().Present():
		return misuse(s.Command, "use either --name or the path of a scroll, not both")
	}
	return cmp.Or(s.checkJournalStream(), s.checkConfirmTime(), checkRebootFlags(s.Command, true))
}

// namedHosts returns the hosts of --on.
func (s *session) namedHosts(ctx context.Context) ([]*fleet.Host, error) {
	inventory, err := s.readInventory(ctx)
	if err != nil {
		return nil, err
	}
	return fleet.Select(s.StringSlice("on"), inventory, s.Bool("sudo"))
}

// reachableHosts returns the hosts of --on, without the controlling machine that an inventory of Ansible has among others.
func (s *session) reachableHosts(ctx context.Context) ([]*fleet.Host, error) {
	hosts, err := s.namedHosts(ctx)
	others := slices.DeleteFunc(slices.Clone(hosts), func(h *fleet.Host) bool { return h.PassedOver })
	if len(others) == 0 {
		return hosts, err
	}
	for _, h := range hosts {
		if h.PassedOver && !s.Bool("quiet") {
			s.say("golem: ", h.Name+" is left out: "+h.Member.Unsupported)
		}
	}
	return others, nil
}

func (s *session) newFleet(ctx context.Context) (*fleet.Fleet, error) {
	batch, err := fleet.ParseBatch(s.String("batch"))
	if err != nil && s.IsSet("batch") {
		return nil, misuse(s.Command, "%v", err)
	}
	hosts, err := s.reachableHosts(ctx)
	if err != nil {
		return nil, err
	}
	f := &fleet.Fleet{
		Hosts: hosts, Command: s.remoteCommand(), Version: version, State: s.String("state"), Root: s.String("root"),
		Parallel: s.Int("parallel"), Batch: batch, MaxFailures: s.Int("max-failures"), RollbackAll: s.Bool("rollback-all"),
		RebootTimeout: s.Duration("reboot-timeout"), SaveTo: s.String("out"), Naming: s.naming(), Reach: reachFlags(s.Command),
		Screen: fleet.Screen{
			Stdin: s.stdin, Out: s.out, Err: s.err, Printer: s.printer, Color: s.color(s.out), Columns: columns(s.out),
			Say: func(text string) { s.say("golem: ", text) }, Print: s.print, Secrets: s.secrets,
			Ask: func(ctx context.Context, question string) (bool, error) {
				if !s.canAsk() {
					return false, errNoTerminal
				}
				return s.ask(ctx, question)
			},
		},
	}
	if !s.IsSet("max-failures") && !batch.IsSet() && !f.RollbackAll {
		f.MaxFailures = -1
	}
	return f, nil
}

// naming returns the flags that say where the command works, for a command line that golem suggests.
func (s *session) naming() string {
	var words []string
	for _, on := range s.StringSlice("on") {
		words = append(words, "--on", on)
	}
	return host.CommandText(append(words, reachFlags(s.Command)...))
}

// reachFlags are those of naming beside --on.
func reachFlags(c *cli.Command) (words []string) {
	for _, name := range []string{"inventory", "state", "root"} {
		if c.IsSet(name) {
			words = append(words, "--"+name, c.String(name))
		}
	}
	if c.Bool("sudo") {
		words = append(words, "--sudo")
	}
	return words
}

// remoteCommand is this command line as a host gets it. It passes on every flag that does not stay here, so that none is lost.
func (s *session) remoteCommand() fleet.Command {
	c := fleet.Command{
		Words: strings.Fields(s.FullName())[1:], Name: s.String("name"), Quiet: s.Bool("quiet"), Unattended: s.Bool("auto-approve"),
		Confirm: s.Duration("confirm-within"), NewestRun: s.Name == "rollback" && !s.IsSet("to"),
	}
	c.Undoes, c.Upgrades, c.Reboots = s.undoes(), upgrades(s.Command), s.Bool("reboot")
	c.ReadOnly = slices.Contains(onlyRead, strings.Join(c.Words, " ")) || s.Bool("print-only") || s.Bool("scan")
	c.NamesScroll = s.takesScroll() && s.Args().Present()
	if s.streamsJournal() {
		c.ReadOnly, c.ReadsInput = s.Name == "backup", s.Name == "restore"
	}
	if !s.takesScroll() {
		c.Args = s.Args().Slice()
	}
	if s.String("inventory") == noInventory {
		c.Flags = append(c.Flags, "--inventory="+noInventory)
	}
	for name, format := range map[string]fleet.Format{"json": fleet.JSON, "markdown": fleet.Markdown, "html": fleet.HTML, "prometheus": fleet.Prometheus} {
		if s.Bool(name) {
			c.Format = max(c.Format, format) // two of them are a mistake, which the hosts tell
		}
	}
	for _, flag := range slices.Concat(s.Flags, s.Root().Flags) {
		name := flag.Names()[0]
		if !s.IsSet(name) || slices.Contains(stayHere, name) {
			continue
		}
		to := &c.Flags
		if name == "state" || name == "root" || name == "lock-timeout" {
			to = &c.Where
		}
		values, repeated := s.Value(name).([]string)
		if !repeated {
			values = []string{fmt.Sprint(s.Value(name))}
		}
		for _, value := range values {
			*to = append(*to, "--"+name+"="+value)
		}
	}
	return c
}

// undoes reports whether the command undoes a scroll or a run, or plans that.
func (s *session) undoes() bool {
	return s.Name == "destroy" || s.Bool("destroy") || s.Name == "rollback"
}

// takesScroll reports whether the command line may have the path of a scroll.
func (s *session) takesScroll() bool {
	return !upgrades(s.Command) && slices.Contains([]string{"plan", "apply", "destroy", "rollback", "check", "graph", "console", "output"}, s.Name)
}

// loadsScrollForHosts reports whether a command with --on needs each host's scroll.
func (s *session) loadsScrollForHosts() bool {
	journalKnows := (s.Name == "rollback" || s.Name == "check") && !s.Args().Present()
	undoesByName := s.undoes() && s.IsSet("name")
	return s.takesScroll() && !journalKnows && !undoesByName
}

// fleetLoader returns what loads each host's scroll; nil if the command needs none. It refuses now what would fail for
// every host.
func (s *session) fleetLoader(ctx context.Context, hosts []*fleet.Host) (func(context.Context, *fleet.Host, fleet.Remote) (*scrolls.Scroll, error), error) {
	undoes := s.undoes()
	if !s.loadsScrollForHosts() {
		return nil, nil
	}
	optional := (s.Bool("drift") && s.IsSet("name")) || s.Name == "console"
	if err := s.readOnce(); err != nil {
		return nil, err
	}
	checked := map[string]bool{}
	for _, h := range hosts {
		path, err := s.scrollOf(h.Member)
		if err != nil {
			return nil, err
		}
		if !checked[path] && !optional {
			checked[path], err = true, scrolls.CheckPath(path)
		}
		isUnlisted := h.Member == nil && s.inventory != nil
		if errors.Is(err, scrolls.ErrNoScroll) && isUnlisted && len(s.scrollArgs()) == 0 {
			return nil, unlisted(h, s.inventory)
		}
		if err != nil {
			return nil, s.unloaded(err, undoes)
		}
	}
	if err := s.lacksKey(ctx, hosts); err != nil && !optional {
		return nil, s.unloaded(err, undoes)
	}
	return func(_ context.Context, h *fleet.Host, r fleet.Remote) (*scrolls.Scroll, error) {
		path, _ := s.scrollOf(h.Member) // it was checked
		o := s.remoteOptions(ctx, h, r)
		if !undoes {
			o.Read = r.ReadData
		}
		scroll, err := scrolls.Load(path, o)
		switch {
		case optional && errors.Is(err, scrolls.ErrNoScroll):
			return nil, nil
		case err != nil:
			return nil, s.unloaded(err, undoes)
		case undoes: // the host needs only its name and policies
			scroll.Leaves, scroll.Data = nil, nil
		}
		return scroll, nil
	}, nil
}

// lacksKey returns an error if no host's scroll can be loaded without an age key, and none was given.
func (s *session) lacksKey(ctx context.Context, hosts []*fleet.Host) (err error) {
	for _, h := range slices.Backward(hosts) {
		path, _ := s.scrollOf(h.Member) // it was checked
		if err = scrolls.CheckKey(path, s.offlineOptions(ctx, h.Member)); err == nil {
			break
		}
	}
	return err
}

// unloaded adds the next step to the error of a scroll that cannot be loaded.
func (s *session) unloaded(err error, undoes bool) error {
	if undoes {
		return errors.Join(err, unnamed(s.Name))
	}
	return s.begin(err)
}

// readOnce reads what several loads need, and a pipe gives only once.
func (s *session) readOnce() error {
	for _, file := range s.StringSlice("var-file") {
		if _, err := s.readPiped(file); err != nil {
			return err
		}
	}
	s.identity = sync.OnceValues(func() ([]byte, error) {
		f, err := os.Open(s.String("identity"))
		if err != nil {
			return nil, err
		}
		defer f.Close()
		return io.ReadAll(io.LimitReader(f, maxPiped))
	})
	return nil
}

// remoteOptions are those that a scroll is loaded with for another host.
func (s *session) remoteOptions(ctx context.Context, h *fleet.Host, r fleet.Remote) scrolls.Options {
	o := s.hostlessOptions(ctx)
	o.Facts, o.HostPolicy, o.HostDisk, o.Inventory, o.Member = r.Facts, r.Policy, r.Disk, s.inventory, h.Member
	o.DefaultName = r.DefaultName
	if r.Note != nil {
		o.Note = s.notingSources(r.Note)
	}
	return o
}
