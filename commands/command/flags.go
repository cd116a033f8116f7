package command

import (
	"context"
	"fmt"
	"slices"
	"strings"
	"time"

	"github.com/urfave/cli/v3"

	"golem/commands/fleet"
	"golem/reconcilers/host"
	"golem/scrolls"
)

// GlobalOptions holds the flags that every command accepts. To add one, extend GlobalFlags and readGlobalOptions too.
type GlobalOptions struct {
	Root, Name, Inventory string // empty means unset: CheckGlobalFlags rejects an empty value
	State, Identity       string // may come from the environment
	Vars, VarFiles, On    []string
	LockTimeout           Optional[time.Duration]
	Sudo, ForImage        bool
	Parallel              int
}

// GlobalFlags returns the flags that every command accepts.
func GlobalFlags() []cli.Flag {
	return []cli.Flag{
		&cli.StringFlag{Name: "state", Usage: "use the journal `FILE`", Sources: cli.EnvVars("GOLEM_STATE")},
		&cli.StringFlag{Name: "root", Usage: "work on the file tree in `DIR`, as for an image build"},
		&cli.BoolFlag{Name: "for-image", Usage: "prepare this system for its first boot", Sources: cli.EnvVars("GOLEM_FOR_IMAGE")},
		&cli.StringFlag{Name: "name", Usage: "the scroll's `NAME`, instead of the one written in it", OnlyOnce: true},
		&cli.StringSliceFlag{Name: "var", Usage: "set a variable: `NAME=VALUE`; may be repeated"},
		&cli.StringSliceFlag{Name: "var-file", Usage: "read variables from `FILE`; may be repeated"},
		&cli.StringFlag{Name: "identity", Usage: "`FILE` with age keys, for --var-file", Sources: cli.EnvVars("GOLEM_IDENTITY")},
		&cli.DurationFlag{Name: "lock-timeout", Usage: "wait for another run to end, for example `30s`", HideDefault: true},
		&cli.BoolFlag{Name: "no-color", Usage: "print no colours"},
		&cli.StringSliceFlag{Name: "on", Usage: "work on `HOST`, @GROUP or @all by ssh; may be repeated"},
		&cli.StringFlag{Name: "inventory", Usage: "read hosts from `FILE`, not from " + scrolls.InventoryFile},
		&cli.BoolFlag{Name: "sudo", Usage: "with --on, become root by sudo"},
		&cli.IntFlag{Name: "parallel", Usage: "with --on, work on `N` hosts at once", Value: 8, HideDefault: true},
	}
}

func readGlobalOptions(c *cli.Command) GlobalOptions {
	return GlobalOptions{
		Root: c.String("root"), Name: c.String("name"), Inventory: c.String("inventory"),
		State: c.String("state"), Identity: c.String("identity"), ForImage: c.Bool("for-image"),
		Vars: c.StringSlice("var"), VarFiles: c.StringSlice("var-file"),
		On: c.StringSlice("on"), Sudo: c.Bool("sudo"), Parallel: c.Int("parallel"),
		LockTimeout: Optional[time.Duration]{c.Duration("lock-timeout"), c.IsSet("lock-timeout")},
	}
}

// CheckGlobalFlags rejects conflicting output flags, and an empty --root, --name or --inventory.
func CheckGlobalFlags(env *Env) error {
	c := env.parsed
	if env.UI.Brief && env.UI.Verbose {
		return env.Usagef("--brief does not go with --verbose")
	}
	for _, flag := range []string{"json", "markdown", "html", "out"} {
		if isOn := c.Bool(flag) || c.String(flag) != ""; isOn && c.Bool("show-sensitive") {
			return env.Usagef("--show-sensitive does not go with --%s: that output is made to be passed on", flag)
		}
	}
	// An empty value would silently select this host, or the scroll in the current directory.
	for _, flag := range []string{"root", "name", "inventory"} {
		if c.IsSet(flag) && c.String(flag) == "" {
			return env.Usagef("--%s is empty; perhaps a variable in it is not set", flag)
		}
	}
	return nil
}

// RejectFlags returns a usage error if any of the named flags was given, with any value. The %s in format receives the
// flag's name.
func (env *Env) RejectFlags(format string, names ...string) error {
	if i := slices.IndexFunc(names, env.parsed.IsSet); i >= 0 {
		return env.Usagef(format, names[i])
	}
	return nil
}

// An Optional holds a flag for which "not given" differs from an empty or zero value.
type Optional[T any] struct {
	Value T
	IsSet bool
}

// Set stores the value. Use it as the flag's Action, which the cli library calls only if the flag was given.
func (o *Optional[T]) Set(_ context.Context, _ *cli.Command, value T) error {
	o.Value, o.IsSet = value, true
	return nil
}

// OptionalFlag returns a string flag that is stored in dst.
func OptionalFlag(dst *Optional[string], name, usage string) cli.Flag {
	return &cli.StringFlag{Name: name, Usage: usage, Action: dst.Set}
}

// BoolFlag returns a boolean flag that is stored in dst.
func BoolFlag(dst *bool, name, usage string) cli.Flag {
	return &cli.BoolFlag{Name: name, Usage: usage, Destination: dst}
}

// AutoApproveFlag returns --auto-approve, which --yes and -y also mean.
func AutoApproveFlag(dst *bool, usage string) cli.Flag {
	return narrowFlag{&cli.BoolFlag{Name: "auto-approve", Aliases: []string{"yes", "y"}, Usage: usage + "; also --yes, -y", Destination: dst}}
}

// A narrowFlag keeps its aliases out of the help's first column, which would otherwise push all descriptions to the right.
type narrowFlag struct{ *cli.BoolFlag }

func (f narrowFlag) String() string { return (&cli.BoolFlag{Name: f.Name, Usage: f.Usage}).String() }

// StringsFlag returns a repeatable string flag that is stored in dst.
func StringsFlag(dst *[]string, name, usage string) cli.Flag {
	return &cli.StringSliceFlag{Name: name, Usage: usage, Destination: dst}
}

// The following flags control output. Env reads their values itself, so commands need not store them.

func JSONFlag() cli.Flag { return &cli.BoolFlag{Name: "json", Usage: "print JSON"} }

func QuietFlag() cli.Flag {
	return &cli.BoolFlag{Name: "quiet", Usage: "print nothing if nothing changes"}
}

func BriefFlag() cli.Flag {
	return &cli.BoolFlag{Name: "brief", Usage: "print one line for each glyph, and no diffs"}
}

func VerboseFlag() cli.Flag {
	return &cli.BoolFlag{Name: "verbose", Usage: "print every detail, whole diffs, and commands' output"}
}

func ShowSensitiveFlag() cli.Flag {
	return &cli.BoolFlag{Name: "show-sensitive", Usage: "show diffs of files that not everybody may read"}
}

var (
	flagsRequiringOn = []string{"sudo", "batch", "max-failures", "rollback-all", "drain-last", "no-hooks", "reboot-timeout", "save"}
	// controllerFlags are not forwarded by --on. A host receives its scroll already loaded, so it needs no variables.
	controllerFlags = slices.Concat(flagsRequiringOn, []string{
		"on", "inventory", "parallel", "var", "var-file", "identity", "no-color", "name", "scroll", "commit", "help", "version",
	})
)

// NoInventory is the value of --inventory that turns the inventory off.
const NoInventory = "none"

// RemoteCommand returns the command line that --on sends to each host. It forwards every given flag except
// controllerFlags, so a new flag works with --on by default.
func (env *Env) RemoteCommand() fleet.Command {
	c := fleet.Command{
		Words: strings.Fields(env.parsed.FullName())[1:], Name: env.Global.Name, Quiet: env.UI.Quiet,
		ReadOnly: env.Spec.ReadOnly, ReadsInput: env.Spec.ReadsStdin,
		NamesScroll: env.Spec.TakesScroll && env.Args.Present(),
	}
	if !env.Spec.TakesScroll {
		c.Args = env.Args.Slice()
	}
	if env.Global.Inventory == NoInventory {
		c.Flags = append(c.Flags, "--inventory="+NoInventory)
	}
	if env.UI.JSON {
		c.Format = fleet.JSON
	}
	for _, flag := range slices.Concat(env.parsed.Flags, env.parsed.Root().Flags) {
		name := flag.Names()[0]
		if !env.parsed.IsSet(name) || slices.Contains(controllerFlags, name) {
			continue
		}
		to := &c.Flags
		if slices.Contains([]string{"state", "root", "lock-timeout", "for-image"}, name) {
			to = &c.JournalFlags
		}
		values, repeated := env.parsed.Value(name).([]string)
		if !repeated {
			values = []string{fmt.Sprint(env.parsed.Value(name))}
		}
		for _, value := range values {
			*to = append(*to, "--"+name+"="+value)
		}
	}
	return c
}

// HostFlagsText returns --on and the AccessFlags as shell text, for a command line that golem suggests.
func (env *Env) HostFlagsText() string {
	var words []string
	for _, on := range env.Global.On {
		words = append(words, "--on", on)
	}
	return host.CommandText(append(words, env.AccessFlags()...))
}

// AccessFlags returns whichever of --inventory, --state, --root and --sudo are set, as command-line arguments. A
// follow-up command needs them to reach the same journals.
func (env *Env) AccessFlags() (words []string) {
	for _, name := range []string{"inventory", "state", "root"} {
		if env.parsed.IsSet(name) {
			words = append(words, "--"+name, env.parsed.String(name))
		}
	}
	if env.Global.Sudo {
		words = append(words, "--sudo")
	}
	return words
}
