package dataset

import (
	"strings"

	"golem/reconcilers/data/pending"
	"golem/scrolls"
)

// header marks the file of a dataset, so that golem knows it even after a lost journal.
const header = "# Managed by golem, for a dataset.\n"

func itemPath(name string) string { return pending.ItemsDir + "/" + name }

// bringsItem declares the dataset's file. Released modules declare that file themselves, so a name cannot stand twice.
func bringsItem(a scrolls.Attrs) []scrolls.Brought {
	args := argumentsOf(a)
	if args.name == pending.Undeclared {
		return nil
	}
	attrs := scrolls.Attrs{"path": itemPath(args.name), "content": header + strings.Join(args.lines(), "\n") + "\n", "diff": "brief"}
	if len(args.dump) > 0 {
		attrs["mode"] = "0600" // a command may have a password
	}
	return []scrolls.Brought{{Kind: "file", Attrs: attrs}}
}

func (args arguments) lines() (lines []string) {
	add := func(word string, values ...string) {
		for _, value := range values {
			if value != "" {
				lines = append(lines, word+" "+value)
			}
		}
	}
	add("path", args.paths...)
	add("exclude", args.exclude...)
	add("stop", args.stop...)
	add("unit", args.stopForRestore...)
	add("dump", pending.CommandLine(args.dump...))
	add("load", pending.CommandLine(args.load...))
	add("code", args.code...)
	add("ignore", args.ignore...)
	return lines
}
