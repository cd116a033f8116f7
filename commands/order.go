package commands

import (
	"slices"
	"strings"

	"github.com/urfave/cli/v3"
)

// inOrder puts the flags of a command behind it, where they stand before it: golem --target nginx plan.
func inOrder(root *cli.Command, args []string) []string {
	var common, own []string
	rest := args
	for len(rest) > 0 && len(rest[0]) > 1 && rest[0][0] == '-' && rest[0] != "--" {
		name, _, valued := strings.Cut(strings.TrimLeft(rest[0], "-"), "=")
		flag, to := flagOf(root, name, false), &common
		if flag == nil {
			flag, to = flagOf(root, name, true), &own
		}
		if flag == nil {
			return args // it is told as a mistake
		}
		n := min(wordsOf(flag, valued), len(rest))
		*to, rest = append(*to, rest[:n]...), rest[n:]
	}
	words := 0
	for at := root; words < len(rest) && at.Command(rest[words]) != nil; words++ {
		at = at.Command(rest[words])
	}
	if words == 0 {
		return args
	}
	return slices.Concat(common, rest[:words], own, rest[words:])
}

// flagOf finds a flag of a command by its name, or one of any command beneath it; nil for none.
func flagOf(c *cli.Command, name string, beneath bool) cli.Flag {
	if i := slices.IndexFunc(c.Flags, func(f cli.Flag) bool { return slices.Contains(f.Names(), name) }); i >= 0 {
		return c.Flags[i]
	}
	if beneath {
		for _, sub := range c.Commands {
			if f := flagOf(sub, name, true); f != nil {
				return f
			}
		}
	}
	return nil
}

// wordsOf is how many words a flag takes of a command line. valued says that the first one has a "=".
func wordsOf(flag cli.Flag, valued bool) int {
	if !valued && flag.(cli.DocGenerationFlag).TakesValue() {
		return 2
	}
	return 1
}

// firstWord is the command that a command line begins with, behind flags that all commands have, if it needs no other; "" for none.
func firstWord(args []string) string {
	var common cli.Command
	for len(args) > 0 && strings.HasPrefix(args[0], "--") {
		if common.Flags == nil {
			common.Flags = commonFlags()
		}
		name, _, valued := strings.Cut(args[0][2:], "=")
		flag := flagOf(&common, name, false)
		if flag == nil {
			return ""
		}
		args = args[min(wordsOf(flag, valued), len(args)):]
	}
	if len(args) == 0 || args[0] == "complete" { // which offers the others
		return ""
	}
	return args[0]
}
