package servers

import (
	"slices"
	"testing"
)

func TestFail2banJudgesAJailByItsValues(t *testing.T) {
	const (
		local    = "/etc/fail2ban/jail.local"
		packaged = `[DEFAULT]
enabled = false
port = 0:65535
banaction = nftables
filter = %(__name__)s[mode=%(mode)s]
action_ = %(banaction)s[port="%(port)s"]
action = %(action_)s
[sshd]
enabled = true
port = ssh
ignoreself = true
[postfix]
port = smtp
`
	)
	server := OfUnit("fail2ban")
	before := slices.Concat(
		fail2banSyntax("/etc/fail2ban/jail.conf", packaged),
		fail2banSyntax("/etc/fail2ban/action.d/nftables.conf", "[INCLUDES]\nafter = nftables-common.local\n"),
	)
	for _, c := range []struct {
		name, file, text string
		want             Verdict
	}{
		{"a limit", local, "[sshd]\nmaxretry = 2\nmode = extra\n", Verdict{}},
		{"a repeated port", local, "[sshd]\nport: ssh ; as before\n", Verdict{}},
		{"a default that the jail overrides", local, "[DEFAULT]\nport = 22\n", Verdict{}},
		{"a new jail", local, "[postfix]\nenabled = true\nbanaction = ufw\n", Verdict{}},
		{"a disabled jail", local, "[sshd]\nenabled = false\nport = 2222\n", Verdict{}},
		{"an unused action", "/etc/fail2ban/action.d/own.conf", "[Definition]\nactionban = true\n", Verdict{}},
		{"an indented port", local, "[sshd]\n  maxretry = 2\n  Port = 2222\n", Verdict{Need: BreaksReload, Setting: "port"}},
		{"a default action", local, "[DEFAULT]\nbanaction = ufw\n", Verdict{Need: BreaksReload, Setting: "banaction"}},
		{"a second action", local, "[sshd]\naction = %(known/action)s\n  dummy\n", Verdict{Need: BreaksReload, Setting: "action"}},
		{"a loop", local, "[sshd]\nport = %(port)s,%(port)s\n", Verdict{Need: BreaksReload, Setting: "port"}},
		{"an action's include", "/etc/fail2ban/action.d/nftables-common.local", "[Init]\ntable = t\n", Verdict{Need: BreaksReload, Setting: "table"}},
		{"the database", "/etc/fail2ban/fail2ban.local", "[Definition]\ndbfile = None\n", Verdict{Need: BreaksReload, Setting: "dbfile"}},
		{"another filter", local, "[sshd]\nfilter = dropbear\n", Verdict{Need: NeedsStart, Setting: "filter"}},
		{"an emptied option", local, "[sshd]\nignoreself =\n", Verdict{Need: NeedsStart, Setting: "ignoreself"}},
	} {
		change := &Change{Before: before, After: slices.Concat(before, fail2banSyntax(c.file, c.text)), Files: []string{c.file}}
		if got := server.Verdicts(change)[c.file]; got.Need != c.want.Need || got.Setting != c.want.Setting || got.Err != nil {
			t.Errorf("%s: got %+v, want %+v", c.name, got, c.want)
		}
	}
}

func TestFail2banNamesActionsAsItsServerDoes(t *testing.T) {
	const jail = "[sshd]\naction = nftables[port=\"a, b]\", actname=second][type=allports]\n  smtp.py[host=x,\n  port=25]\n  dummy\n"
	files, names := jailOptionsOf(fail2banSyntax("/etc/fail2ban/jail.local", jail)).calls("sshd", "action")
	if !slices.Equal(files, []string{"nftables", "smtp.py", "dummy"}) || !slices.Equal(names, []string{"second", "smtp", "dummy"}) {
		t.Errorf("got the files %q and the names %q", files, names)
	}
}
