package commands

import (
	"github.com/urfave/cli/v3"

	"golem/commands/internal/help"
	"golem/scrolls/pattern"
)

// These make flags that several commands have. Each run makes its own: a flag keeps what it was set to.

func jsonFlag() cli.Flag { return &cli.BoolFlag{Name: "json", Usage: "print JSON"} }

func noObserveFlag() cli.Flag {
	return &cli.BoolFlag{Name: "no-observe", Usage: "do not look for changes on the host"}
}

func approveFlag() cli.Flag {
	return &cli.BoolFlag{Name: "auto-approve", Usage: "apply without asking for approval"}
}

func noRepeatFlag() cli.Flag {
	return &cli.BoolFlag{Name: "no-repeat", Usage: "leave out changes that were rolled back"}
}

func againFlag() cli.Flag {
	return &cli.BoolFlag{Name: "again", Usage: "repeat a change that was rolled back"}
}

func targetFlag() cli.Flag {
	return &cli.StringSliceFlag{Name: "target", Usage: "include only `WHAT`: a key, a pattern of keys, or a leaf"}
}

func excludeFlag() cli.Flag {
	return &cli.StringSliceFlag{Name: "exclude", Usage: "leave out `WHAT`; both flags may be repeated"}
}

func briefFlag() cli.Flag {
	return &cli.BoolFlag{Name: "brief", Usage: "print one line for each glyph, and no diffs"}
}

func verboseFlag() cli.Flag {
	return &cli.BoolFlag{Name: "verbose", Usage: "print sizes, modes and hashes, and whole diffs"}
}

func showSensitiveFlag() cli.Flag {
	return &cli.BoolFlag{Name: "show-sensitive", Usage: "show diffs of files that not everybody may read"}
}

func quietFlag() cli.Flag {
	return &cli.BoolFlag{Name: "quiet", Usage: "print nothing if nothing changes"}
}

// Help shows a flag without the library's note that it may be repeated, and only where it has a meaning.
func init() {
	cli.HelpPrinter = help.Print
	tell, repeated := cli.FlagStringer, pattern.Of(` \[ --[^\]]* \]`)
	cli.FlagStringer = func(f cli.Flag) string { return repeated().ReplaceAllString(tell(f), "") }
}

// commonFlags are understood by every command.
func commonFlags() []cli.Flag {
	return append([]cli.Flag{
		&cli.StringFlag{Name: "state", Usage: "use the journal `FILE`", Sources: cli.EnvVars("GOLEM_STATE")},
		&cli.StringFlag{Name: "root", Usage: "work on the file tree in `DIR`, as for an image build"},
		&cli.StringFlag{Name: "name", Usage: "the scroll's `NAME`, instead of the one written in it"},
		&cli.StringSliceFlag{Name: "var", Usage: "set a variable: `NAME=VALUE`; may be repeated"},
		&cli.StringSliceFlag{Name: "var-file", Usage: "read variables from `FILE`; may be repeated"},
		&cli.StringFlag{Name: "identity", Usage: "`FILE` with age keys, for --var-file", Sources: cli.EnvVars("GOLEM_IDENTITY")},
		&cli.DurationFlag{Name: "lock-timeout", Usage: "wait for another run to end, for example `30s`", HideDefault: true},
		&cli.BoolFlag{Name: "no-color", Usage: "print no colours"},
	}, onFlags()...)
}
