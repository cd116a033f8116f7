// Package shellwords finds the words that only a shell understands in a command that is written as a list.
package shellwords

import (
	"path"
	"slices"
	"strings"

	"golem/internal/pattern"
)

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
)

var (
	// takesOperators has the operators that a program, or an option of dpkg, reads itself.
	takesOperators = map[string][]string{
		"test": {">"}, "[": {">"}, "expr": {">", "|"}, "tr": {">", "|"}, "--compare-versions": {">", ">>"},
		"nft": shellOperators, "tcpdump": shellOperators, "tshark": shellOperators,
	}
	// textOptions has, by program, the option whose value is a separator.
	textOptions = map[string]string{"cut": "-d", "paste": "-d", "awk": "-F", "sort": "-t", "join": "-t", "column": "-s", "xargs": "-d"}
	number      = pattern.Of(`^\d+$`)
)

// Find returns the index of a word that a shell would interpret, or -1. isCertain is true if the program cannot be meant to get
// that word. Find passes over the words for which isHidden is true.
func Find(argv []string, isHidden func(word string) bool) (at int, isCertain bool) {
	at = -1
	for i, word := range argv[:literalWords(argv)] {
		switch {
		case !isShellWord(word) || isHidden(word):
		case IsOperator(word) && !mayBeArgument(argv, i):
			return i, true
		case at < 0:
			at = i
		}
	}
	return at, false
}

// IsOperator reports whether a word redirects or joins commands.
func IsOperator(word string) bool { return slices.Contains(shellOperators, word) }

// mayBeArgument reports whether the operator argv[at] may be meant for the program, as in cut -d '|'.
func mayBeArgument(argv []string, at int) bool {
	if at == 0 || at == len(argv)-1 { // a shell would reject the line
		return true
	}
	word, previous := argv[at], argv[at-1]
	isPipeAfterOption := word == "|" && strings.HasPrefix(previous, "-")
	isComparison := word == ">" && number().MatchString(argv[at+1])
	if isPipeAfterOption || isComparison {
		return true
	}
	for i, earlier := range argv[:at] {
		name, between := path.Base(earlier), argv[i+1:at]
		isRun := i == 0 || slices.Contains(wrappers, path.Base(argv[0])) || strings.HasPrefix(earlier, "--")
		isPattern := strings.HasSuffix(name, "grep") && !slices.ContainsFunc(between, func(w string) bool { return !strings.HasPrefix(w, "-") })
		isOwnOperator := slices.Contains(takesOperators[name], word)
		isOptionValue := textOptions[name] != "" && textOptions[name] == previous
		isText := isPattern || isOwnOperator || isOptionValue
		if isRun && isText {
			return true
		}
	}
	return false
}

func isShellWord(word string) bool {
	return IsOperator(word) || shellExpansion().MatchString(word)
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

// AsLine returns the shell line that a list with a shell's words was probably meant to be.
func AsLine(argv []string) string {
	words := make([]string, len(argv))
	for i, word := range argv {
		start := shellExpansion().FindString(word)
		switch rest := word[len(start):]; {
		case IsOperator(word), plainWord().MatchString(rest), start != "" && rest == "":
			words[i] = word
		case strings.HasPrefix(start, "$"):
			words[i] = `"` + strings.ReplaceAll(word, `"`, `\"`) + `"`
		default:
			words[i] = start + "'" + strings.ReplaceAll(rest, "'", `'\''`) + "'"
		}
	}
	return strings.Join(words, " ")
}
