package othertools

import (
	"fmt"
	"slices"
	"strings"
)

// Argument returns a sentence on what to write in place of another tool's argument, or "". known has the block's arguments.
func Argument(given string, known []string) string {
	if (given == "source" || given == "src") && slices.Contains(known, "file_mode") {
		return copyHint
	}
	for _, n := range needless {
		if slices.Contains(strings.Fields(n.others), given) && slices.Contains(known, n.beside) {
			return n.hint
		}
	}
	if own := OwnArgument(given, known); own != "" {
		return fmt.Sprintf("golem calls it %q.", own)
	}
	return ""
}

// needless has the arguments of other tools whose work golem does unasked or elsewhere, in a block that has the argument beside.
var needless = [...]struct{ others, beside, hint string }{
	{"create_home createhome managehome", "home", "Remove it: golem creates the home of each new user. A system user gets one only if you write home."},
	{"remove", "home", `To delete a removed user's home, write after the user: directory "/home/NAME" with ensure = "absent" and purge = true.`},
	{"daemon_reload", "restart_on", "Remove it: golem runs systemctl daemon-reload by itself after it changes a unit's file."},
}

// OwnArgument returns golem's name for another tool's argument, or "". known has the block's arguments.
func OwnArgument(given string, known []string) string {
	for _, a := range arguments {
		if slices.Contains(strings.Fields(a.others), given) && slices.Contains(known, a.own) {
			return a.own
		}
	}
	return ""
}

// arguments has golem's argument for those of other tools. The first row that fits a block counts.
var arguments = [...]struct{ others, own string }{
	{"regexp regex", "match"},
	{"state", "ensure"},
	{"state ensure", "absent"},
	{"ensure", "state"},
	{"dest destination", "path"},
	{"src url repo device", "source"},
	{"src to", "target"},
	{"insertafter", "after"},
	{"insertbefore", "before"},
	{"block", "content"},
	{"option setting", "key"},
	{"opts", "options"},
	{"recurse", "recursive"},
	{"strip_components", "strip"},
	{"checksum", "sha256"},
	{"revision ref branch", "version"},
	{"cmd command", "run"},
	{"cmd run exec", "command"},
	{"chdir cwd", "dir"},
	{"environment", "env"},
	{"run_on refreshonly triggers on_changes", "triggered_by"},
	{"enable", "enabled"},
	{"user", "owner"},
	{"install_weak_deps", "recommends"},
	{"names pkg package packages", "name"},
}

// Line returns the line or block to write if golem's argument own needs another value, too. value is the HCL source of the
// other tool's value. The result is "" if the value stays as it is.
func Line(kind, own, value string) string {
	word := strings.Trim(value, `"`)
	switch {
	case own == "sha256" && strings.HasPrefix(value, `"sha256:`):
		return "sha256 = " + strings.Replace(value, "sha256:", "", 1)
	case own == "triggered_by" && word == "true":
		return `triggered_by = ["/path/that/changes"]`
	case own == "triggered_by" && word != value:
		return "triggered_by = [" + value + "]"
	case own == "absent":
		return fmt.Sprintf("absent = %t", word == "absent")
	case own != "ensure":
		return ""
	}
	for _, s := range states {
		if s.kind == kind && slices.Contains(strings.Fields(s.words), word) {
			return s.line
		}
	}
	return ""
}

// states has golem's line or block for the values of other tools' argument state.
var states = [...]struct{ kind, words, line string }{
	{"apt", "latest", `version = "latest"`},
	{"apt", "installed", `ensure = "present"`},
	{"apt", "removed", `ensure = "absent"`},
	{"dnf", "latest", `version = "latest"`},
	{"dnf", "installed", `ensure = "present"`},
	{"dnf", "removed", `ensure = "absent"`},
	{"file", "directory", `directory "/path" {}`},
	{"file", "link", `link "/path" { target = "…" }`},
	{"file", "file", `ensure = "present"`},
	{"directory", "directory", `ensure = "present"`},
}
