package sshd

import (
	"context"
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"golem/reconcilers/host"
)

// debianSettings are the lines of `sshd -T` on Debian 12 that decide about a login, without passwords.
const debianSettings = "usepam yes\npermitrootlogin without-password\npubkeyauthentication yes\npasswordauthentication no\n" +
	"kbdinteractiveauthentication no\nstrictmodes yes\nauthorizedkeyscommand none\ntrustedusercakeys none\n" +
	"authorizedkeysfile .ssh/authorized_keys .ssh/authorized_keys2\nauthenticationmethods any\n"

const adasKeys, adasKey = "/home/ada/.ssh/authorized_keys", "ssh-ed25519 AAAAC3NzaC1lZDI1NTE5AAAAIOMqqnkVzrm0SdG6UOoqKLsabgH5C9okWi0dh2l9GKJl"

// newServer returns an sshd with the user ada, who has a key and no password. The changes replace lines of debianSettings.
func newServer(t *testing.T, changes string, files map[string]string) *Server {
	root := t.TempDir()
	all := map[string]string{
		"/etc/passwd": fmt.Sprintf("ada:x:%d:7::/home/ada:/bin/sh\n", max(os.Geteuid(), 1)), "/etc/shadow": "ada:!:20000::::::\n",
		adasKeys: adasKey, "/bin/sh": "", program: "",
	}
	for _, set := range []map[string]string{all, files} {
		for name, text := range set {
			if err := errors.Join(os.MkdirAll(filepath.Dir(root+name), 0o755), os.WriteFile(root+name, []byte(text), 0o644)); err != nil {
				t.Fatal(err)
			}
		}
	}
	h, err := host.OpenHost(root)
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { h.Close() })
	for line := range strings.Lines(debianSettings) {
		if keyword, _, _ := strings.Cut(line, " "); !strings.Contains(changes, keyword+" ") {
			changes += "\n" + line
		}
	}
	h.Exec = func(_ context.Context, c host.Command) (host.Output, error) {
		if c.Argv[0] == "id" {
			return host.Output{Stdout: []byte("ada\x00domain users\x00")}, nil
		}
		if c.Argv[1] == "-V" {
			return host.Output{Stderr: []byte(files["/version"])}, nil
		}
		return host.Output{Stdout: []byte(changes)}, nil
	}
	return New(h)
}

func TestALoginNeedsTheSettingsTheAccountAndAMethod(t *testing.T) {
	withPassword := map[string]string{"/etc/shadow": "ada:$6$a$b:20000::::::\n", adasKeys: ""}
	for _, c := range []struct {
		settings, from string
		files          map[string]string
		want           Verdict
		setting        string
	}{
		{want: Possible},
		{settings: "allowusers bob", want: Refused, setting: "AllowUsers"},
		{settings: "allowusers a?a@10.0.0.0/8", want: Possible},
		{settings: "allowusers ada@10.0.0.0/8", from: "10.1.1.1", want: Possible},
		{settings: "allowusers ada@10.*,!10.1.1.1", from: "10.1.1.1", want: Refused, setting: "AllowUsers"},
		{settings: "denyusers ada@10.*", want: Possible},
		{settings: "denyusers ada@10.*", from: "10.1.1.1", want: Refused, setting: "DenyUsers"},
		{settings: "allowgroups domain users", want: Possible},
		{settings: "allowgroups users", want: Refused, setting: "AllowGroups"},
		{settings: "allowgroups users", files: map[string]string{ConfigFile: "Match Address 10.*\nAllowGroups ada"}, want: Unknown},
		{settings: "allowgroups users", files: map[string]string{ConfigFile: "Match Address 10.*\nBanner none"}, want: Refused, setting: "AllowGroups"},
		{settings: "usepam no", want: Refused, setting: "UsePAM"},
		{settings: "pubkeyauthentication no", want: Refused, setting: "PubkeyAuthentication"},
		{settings: "authenticationmethods publickey,password", want: Refused},
		{settings: "authenticationmethods publickey,keyboard-interactive\nkbdinteractiveauthentication yes", want: Unknown},
		{settings: "authorizedkeysfile /etc/keys/%u", want: Refused},
		{settings: "authorizedkeysfile none\nauthorizedkeyscommand /bin/keys", want: Unknown},
		{files: map[string]string{adasKeys: `command="id" ` + adasKey}, want: Refused},
		{files: map[string]string{"/etc/shadow": "ada:!:100:7:60:7:30::\n"}, want: Refused},
		{files: map[string]string{"/etc/shadow": "ada:!:20000:::::1:\n"}, want: Refused},
		{settings: "refuseconnection yes", want: Refused, setting: "RefuseConnection"},
		{settings: "forcecommand /usr/sbin/login_duo", want: Unknown},
		{settings: "forcecommand /usr/sbin/login_duo", files: map[string]string{adasKeys: ""}, want: Refused},
		{settings: "authorizedkeysfile .ssh/auth*", files: map[string]string{"/version": "OpenSSH_10.0p2 Debian"}, want: Possible},
		{settings: "authorizedkeysfile .ssh/auth*", files: map[string]string{"/version": "OpenSSH_9.9p1"}, want: Refused},
		{settings: "pubkeyacceptedkeytypes rsa-sha2-512", want: Refused},
		{files: map[string]string{adasKeys: `from="10.0.0.0/8" ` + adasKey}, want: Possible},
		{files: map[string]string{adasKeys: `from="10.0.0.0/8" ` + adasKey}, from: "192.0.2.1", want: Refused},
		{files: map[string]string{adasKeys: `from="*.example.org" ` + adasKey}, settings: "usedns yes", from: "192.0.2.1", want: Unknown},
		{files: withPassword, want: Refused},
		{settings: "passwordauthentication yes", files: withPassword, want: Possible},
	} {
		got, err := newServer(t, c.settings, c.files).Login(t.Context(), "ada", Client{Address: c.from})
		if err != nil || got.Verdict != c.want || got.Setting != c.setting {
			t.Errorf("%+v: got %+v, %v", c, got, err)
		}
	}
}

func TestAnExpiryIsNamedAtOnceOnlyIfTheUserCannotPutItOff(t *testing.T) {
	now := dayAt(20000).Add(time.Hour)
	for shadow, want := range map[string]string{
		"ada:!:20000:0:99999:7:::":   "",
		"ada:!::0:60:7:::":           "",
		"ada:!:20000:7:60:7:30::":    "will expire on 2024-12-04, with a password that ada does not have",
		"ada:*:19939:7:60:7:30::":    "expired on 2024-10-04",
		"ada:!:0::::::":              "has expired",
		"ada:$6$a:0::::::":           "",
		"ada:$6$a:20000:7:60:7:30::": "",
		"ada:$6$a:19950:7:60:7:30::": "will expire on 2024-10-15, with the password",
		"ada:!:20000:::::20100:":     "",
		"ada:!:20000:::::20010:":     "will expire on 2024-10-14, with the account",
	} {
		got := account{name: "ada", shadow: shadow}.describeExpiry(now, false, true)
		if (got == "") != (want == "") || !strings.Contains(got, want) {
			t.Errorf("%s: got %q, want %q", shadow, got, want)
		}
	}
}

func TestADropInTakesItsPlaceAmongTheOthersAndNoHiddenFileCounts(t *testing.T) {
	const dir = "/etc/ssh/sshd_config.d/"
	s := newServer(t, "", map[string]string{
		ConfigFile: "Port 1\r\ninclude sshd_config.d/*.conf\r\nport=3 # last\r\n", dir + "a.conf": "Port 2\nMatch User a\n", dir + "c.conf": "", dir + ".new.conf": "Port 9",
	})
	if got := fmt.Sprint(s.Lines("Port")[1:]); got != "[{"+dir+"a.conf 1 port [2] Port 2 false false  } {"+ConfigFile+" 3 port [3] port=3 # last false false  }]" {
		t.Errorf("the lines are %s", got)
	}
	with, isIncluded := s.WithDropIn(dir+"b.conf", "Port 4")
	want := "Port 1\r\nInclude \"" + dir + "a.conf\"\nPort 4\nInclude \"" + dir + "c.conf\"\nport=3 # last\r\n"
	if _, isOtherIncluded := s.WithDropIn("/etc/b.conf", ""); !isIncluded || isOtherIncluded || string(with.candidate) != want {
		t.Errorf("included: %t and %t, as\n%s", isIncluded, isOtherIncluded, with.candidate)
	}
}

func TestAChangeLosesTheLoginsThatWorkOnlyBeforeIt(t *testing.T) {
	const passwords, sftp, shadow = "passwordauthentication yes\n", "forcecommand internal-sftp\n", "ada:$6$a$b:20000::::::\n"
	withoutShell := map[string]string{"/etc/shadow": shadow, adasKeys: "", "/etc/passwd": "ada:x:1:7::/home/ada:/usr/sbin/nologin\n"}
	for _, c := range []struct {
		rule, before, after string
		files               map[string]string
		isLost              bool
	}{
		{"a key stays", passwords, "", map[string]string{"/etc/shadow": shadow}, false},
		{"only a password", passwords, "", map[string]string{"/etc/shadow": shadow, adasKeys: ""}, true},
		{"SFTP without a shell", passwords + sftp, sftp, withoutShell, true},
		{"no login before", passwords, "", withoutShell, false},
		{"a forced command", "", "allowusers bob", map[string]string{adasKeys: `command="borg serve" ` + adasKey}, true},
	} {
		lost, err := newServer(t, c.before, c.files).LostWith(t.Context(), newServer(t, c.after, c.files))
		if _, isLost := lost["ada"]; err != nil || isLost != c.isLost {
			t.Errorf("%s: got %v, %v", c.rule, lost, err)
		}
	}
}

func TestAKeyIsFoundInEachFileThatSshdMayRead(t *testing.T) {
	const other = "/etc/keys/ada"
	for rule, c := range map[string]struct{ settings, config, version string }{
		"a wildcard":                      {settings: "authorizedkeysfile /etc/k[!a]ys/*", version: "OpenSSH_10.0p2"},
		"a wildcard of an unknown sshd":   {settings: "authorizedkeysfile /etc/keys/*"},
		"a file for some of the visitors": {config: "Match Address 10.*\nAuthorizedKeysFile /etc/keys/%u"},
	} {
		s := newServer(t, c.settings, map[string]string{adasKeys: "", other: adasKey, ConfigFile: c.config, "/version": c.version})
		if got, err := s.GrantsOf(t.Context(), KeysIn([]string{adasKey})); err != nil || len(got) != 1 || got[0].File != other {
			t.Errorf("%s: got %v, %v", rule, got, err)
		}
	}
}
