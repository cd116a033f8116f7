package plan

import (
	"fmt"
	"path"
	"slices"
	"strconv"
	"strings"

	"golem/internal/pattern"
	"golem/reconcilers/host/shell"
	"golem/reconcilers/port"
	"golem/reconcilers/system/facts"
	"golem/reconcilers/verify/checks"
	"golem/scrolls"
)

// This file warns of a command that is written as a list, but has words that only a shell understands, and of a shell line
// that is written for another interpreter.

var (
	shellOperators = []string{">", ">>", "|", "&&", "||"}
	// shellExpansion matches the start of a word that a shell expands. ${Status} is left out, because dpkg-query has such fields.
	shellExpansion = pattern.Of(`^(~/|\$[A-Za-z_]|\$\{[A-Z_][A-Z0-9_]*\})`)

	// alwaysShell lists the programs that hand their words to a shell, or expand variables themselves.
	alwaysShell = []string{"ssh", "watch", "parallel", "sg", "tmux", "systemd-run"}
	// shellByOption lists the programs that do so after an option that matches scriptOption.
	shellByOption = []string{"sh", "ash", "dash", "bash", "ksh", "zsh", "fish", "su", "runuser", "flock", "script"}
	scriptOption  = pattern.Of(`^(-[A-Za-z]*c[A-Za-z]*|--command)$`)
	sudoShell     = []string{"-i", "-s", "--login", "--shell"}
	// wrappers lists the programs that run the program in one of their later words.
	wrappers = []string{
		"sudo", "doas", "env", "timeout", "nice", "ionice", "nohup", "setsid", "setpriv", "runuser", "flock", "chroot", "nsenter", "sshpass", "xargs",
	}

	plainWord = pattern.Of(`^[\w@%+=:,./-]+$`)

	// interpreterLine captures the name of the program in a #! line.
	interpreterLine = pattern.Of(`^\s*#! *(?:/[\w/]*/env +(?:-S +)?|/(?:[\w.-]+/)*)([\w.-]+)`)
)

// shellWordDoubts returns a warning for each list of the scroll that has a shell's word, and for each #! line without effect.
func shellWordDoubts(s *scrolls.Scroll) (all []Doubt) {
	add := func(about, g *scrolls.Glyph, attrs []scrolls.Attr) {
		for i := range attrs {
			if !attrs[i].Argv {
				continue
			}
			summary, detail := "List has a shell's word", describeShellWord(g, &attrs[i])
			if detail == "" {
				summary, detail = "Shell line has a #! line", describeInterpreterLine(g, attrs[i].Name)
			}
			if detail != "" {
				d := Doubt{Glyph: about}
				d.At, _ = g.Where(attrs[i].Name)
				d.Attr, d.Summary, d.Detail = attrs[i].Name, summary, detail
				all = append(all, d)
			}
		}
	}
	for _, d := range s.Data {
		for i := range facts.DataKinds {
			if facts.DataKinds[i].Name == d.Glyph.Kind {
				add(nil, d.Glyph, facts.DataKinds[i].Attrs)
			}
		}
	}
	for _, leaf := range s.Leaves {
		for _, g := range leaf.Glyphs {
			if kind := port.KindOf(g.Kind); kind != nil {
				add(g, g, kind.Attrs)
			}
		}
		for _, g := range leaf.Checks {
			if at := slices.IndexFunc(checks.Kinds, func(k scrolls.Kind) bool { return k.Name == g.Kind }); at >= 0 {
				add(nil, g, checks.Kinds[at].Attrs)
			}
		}
	}
	return all
}

// describeShellWord returns the warning for the first word of an argument that a shell would interpret, or "".
func describeShellWord(g *scrolls.Glyph, attr *scrolls.Attr) string {
	argv, isSecret := port.Strings(g.Attrs, attr.Name), slices.Contains(g.Secret, attr.Name)
	mayBeSecret := func(word string) bool {
		return isSecret && (g.HasSecret(word) || !slices.Contains(shellOperators, word))
	}
	literal := argv[:literalWords(argv)]
	at := slices.IndexFunc(literal, func(word string) bool { return isShellWord(word) && !mayBeSecret(word) })
	if at < 0 {
		return ""
	}
	line := `"…"`
	if !isSecret {
		line = strings.NewReplacer("${", "$${", "%{", "%%{").Replace(strconv.Quote(asShellLine(argv)))
	}
	if !attr.OrString {
		line = `["sh", "-c", ` + line + "]"
	}
	return fmt.Sprintf("No shell reads a list, so the program gets %q as it is. For a shell, write %s = %s.", literal[at], attr.Name, line)
}

// describeInterpreterLine returns the warning for a text that sh runs although its #! line names another program, or "".
func describeInterpreterLine(g *scrolls.Glyph, attr string) string {
	text := port.Str(g.Attrs, attr)
	if argv := port.Strings(g.Attrs, attr); len(argv) == 3 && argv[0] == "sh" {
		text = argv[2]
	}
	found := interpreterLine().FindStringSubmatch(text)
	if found == nil || found[1] == "sh" || found[1] == "dash" {
		return ""
	}
	const problem = "sh runs this text, and takes its #! line for a comment."
	if slices.Contains([]string{"bash", "ksh", "zsh"}, found[1]) {
		return fmt.Sprintf(`%s For %s, write %s = [%[2]q, "-ec", TEXT].`, problem, found[1], attr)
	}
	return problem + ` Put the program into a file with mode = "0755", and run that file.`
}

func isShellWord(word string) bool {
	return slices.Contains(shellOperators, word) || shellExpansion().MatchString(word)
}

// literalWords returns the number of leading words that the command does not hand to a shell.
func literalWords(argv []string) int {
	for i, word := range argv {
		name, rest := path.Base(word), argv[i+1:]
		isRun := i == 0 || slices.Contains(wrappers, path.Base(argv[0])) // else it may be a name, as in systemctl restart ssh
		hasScript := slices.Contains(shellByOption, name) && slices.ContainsFunc(rest, scriptOption().MatchString)
		isSudoShell := name == "sudo" && slices.ContainsFunc(rest, func(option string) bool { return slices.Contains(sudoShell, option) })
		startsShell := isRun && (isSudoShell || slices.Contains(alwaysShell, name))
		if hasScript || startsShell {
			return i
		}
	}
	return len(argv)
}

// asShellLine returns the shell line that a list with a shell's words was probably meant to be.
func asShellLine(argv []string) string {
	words := make([]string, len(argv))
	for i, word := range argv {
		start := shellExpansion().FindString(word)
		switch rest := word[len(start):]; {
		case slices.Contains(shellOperators, word), plainWord().MatchString(rest), start != "" && rest == "":
			words[i] = word
		case strings.HasPrefix(start, "$"):
			words[i] = `"` + strings.ReplaceAll(word, `"`, `\"`) + `"`
		default:
			words[i] = start + shell.Quote(rest)
		}
	}
	return strings.Join(words, " ")
}
