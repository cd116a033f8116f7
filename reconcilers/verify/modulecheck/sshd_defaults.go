package modulecheck

import (
	"slices"
	"strconv"
	"strings"
	"time"

	"golem/reconcilers/host"
	"golem/reconcilers/system/sshd"
)

// graceTime is the LoginGraceTime of the module sshd.
const graceTime = 30 * time.Second

// stricterSettings returns the keywords that the module sshd leaves out, because the host is stricter than its default, and
// a line like "AllowUsers ada@10.*" for each limit of a user's addresses. A drop-in that lets root in already, or a user from every address,
// goes on doing so: somebody may rely on that login.
func stricterSettings(h *host.Host) (keywords []string) {
	s := sshd.New(h)
	letsRootIn := func(l sshd.Line) bool { return l.File == dropInFile && l.Words[0] == "prohibit-password" }
	if _, isStricter := hostRootLogin(s); isStricter && !slices.ContainsFunc(s.Lines("PermitRootLogin"), letsRootIn) {
		keywords = append(keywords, "PermitRootLogin")
	}
	if line, isSet := hostSetting(s, "LoginGraceTime"); isSet && isShorter(line.Words[0], graceTime) {
		keywords = append(keywords, "LoginGraceTime")
	}
	if line, isSet := hostSetting(s, "AuthenticationMethods"); isSet && promptsOnlyWithKey(line.Words) {
		keywords = append(keywords, "KbdInteractiveAuthentication")
	}
	for _, entry := range addressLimits(s) {
		keywords = append(keywords, "AllowUsers "+entry)
	}
	return keywords
}

// addressLimits returns the host's entries of AllowUsers like ada@10.*, for the users whom no line admits from every address.
func addressLimits(s *sshd.Server) (entries []string) {
	isInMatch := func(l sshd.Line) bool { return l.InMatch }
	admitted := wordsOf(slices.DeleteFunc(slices.Clone(s.Lines("AllowUsers")), isInMatch), "allowusers")
	for _, entry := range wordsOf(slices.DeleteFunc(hostLines(s, "AllowUsers"), isInMatch), "allowusers") {
		if user, _, isLimited := strings.Cut(entry, "@"); isLimited && !slices.Contains(admitted, user) {
			entries = append(entries, entry)
		}
	}
	return entries
}

// promptsOnlyWithKey reports whether the lists of AuthenticationMethods use PAM's prompt, and only as a second factor.
func promptsOnlyWithKey(lists []string) bool {
	prompts := func(list string) bool { return strings.Contains(list, "keyboard-interactive") }
	promptsWithoutKey := func(list string) bool { return prompts(list) && !strings.Contains(list, "publickey") }
	return slices.ContainsFunc(lists, prompts) && !slices.ContainsFunc(lists, promptsWithoutKey)
}

// hostSetting returns the line that would decide a setting without the module.
func hostSetting(s *sshd.Server, keyword string) (sshd.Line, bool) {
	for _, line := range hostLines(s, keyword) {
		if !line.InMatch {
			return line, true
		}
	}
	return sshd.Line{}, false
}

// hostRootLogin returns the host's own PermitRootLogin, and whether it denies root a shell.
func hostRootLogin(s *sshd.Server) (line sshd.Line, isStricter bool) {
	line, isSet := hostSetting(s, "PermitRootLogin")
	return line, isSet && slices.Contains([]string{"no", "forced-commands-only"}, strings.ToLower(line.Words[0]))
}

// isShorter reports whether a time of sshd's, like "20" or "20s", is below a limit. 0 means no limit.
func isShorter(text string, limit time.Duration) bool {
	seconds, err := strconv.Atoi(strings.TrimRight(text, "sS"))
	return err == nil && seconds > 0 && time.Duration(seconds)*time.Second < limit
}
