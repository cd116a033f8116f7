package released

import (
	"strings"
	"testing"

	"golem/e2e/internal/harness"
)

// lastOfGolem1 is release 1.6.0.
const lastOfGolem1 = "0f131158"

// misreadEntries have one entry each, which their programs do not read as 1.6.0 has applied it. anew has the line that golem
// status prints, the argument that the line replaces, if any, and the file's text after that cure.
var misreadEntries = []olderEntry{
	{
		path: "/etc/ssh/sshd_config", text: "AllowUsers root ada\nAllowUsers old bea\n", entries: [][2]string{{`"AllowUsers"`, "word = \"old\"\nabsent = true"}},
		anew: []string{`dialect = "sshd"`, "", "AllowUsers root ada\nAllowUsers bea\n"},
	},
	{
		path: "/etc/php/8.2/cli/php.ini", text: "[PHP]\n[Date]\n;date.timezone =\n", entries: [][2]string{{`"date.timezone"`, `value = "UTC"`}},
		anew: []string{`key = ["Date", "date.timezone"]`, `key  = "date.timezone"`, "[PHP]\n[Date]\ndate.timezone = UTC\n;date.timezone =\n"},
	},
	{
		path: "/etc/default/ufw", text: "IPV6=no\n", entries: [][2]string{{`"IPV6"`, "value = true"}},
		anew: []string{`value = "yes"`, "value = true", "IPV6=yes\n"},
	},
	{
		path: "/srv/postgresql.conf", text: "shared_preload_libraries = 'a'\n", entries: [][2]string{{`"shared_preload_libraries"`, `word = "b"`}},
		anew: []string{`dialect = "postgresql"`, "", "shared_preload_libraries = 'a,b'\n"},
	},
	{
		path: "/etc/grafana/grafana.ini", text: "[security]\n", entries: [][2]string{{`"security.admin_password"`, `value = "a#b"`}},
		anew: []string{`dialect = "go-ini"`, "", "[security]\nadmin_password = \"\"\"a#b\"\"\"\n"},
	},
	{
		path: "/etc/environment", text: "A=1\n", entries: [][2]string{{`"T"`, `value = "it's $5"`}},
		anew: []string{`dialect = "pam_env"`, "", "A=1\nT=\"it's $5\"\n"},
	},
	{
		path: "/srv/elasticsearch.yml", text: "network.host: a\n", entries: [][2]string{{`"network.host"`, `value = "b"`}},
		anew: []string{`key = ["network.host"]`, `key  = "network.host"`, "network.host: b\n"},
	},
}

func TestAMisreadEntryOfGolem1StaysAndIsAProblemUntilItsCure(t *testing.T) {
	harness.AsRoot(t, "give files to their owners")
	const name = "misread"
	if *makeReleased == lastOfGolem1 {
		recordEntries(t, lastOfGolem1, name, misreadEntries)
	}
	wantFiles := func(b *harness.Box, when string, want func(f olderEntry) string) {
		t.Helper()
		for _, f := range misreadEntries {
			if now := b.Read("tree" + f.path); now != want(f) {
				t.Errorf("%s, %s is %q, want %q", when, f.path, now, want(f))
			}
		}
	}
	for _, byHand := range []string{"", "# by hand\n"} {
		b, left := olderBox(t, name), map[string]string{}
		for _, f := range misreadEntries {
			left[f.path] = byHand + b.Read("tree"+f.path)
			if byHand != "" {
				b.Write("tree"+f.path, left[f.path])
			}
		}
		b.Apply()
		wantFiles(b, "after an upgrade", func(f olderEntry) string { return left[f.path] })
		status := strings.ReplaceAll(b.Want(3, "status", "--json").Stdout, `\"`, `"`)
		for _, f := range misreadEntries {
			harness.Says(t, status, f.anew[0])
		}
		b.Destroy()
		wantFiles(b, "after destroy", func(f olderEntry) string { return byHand + f.text })
	}

	b := olderBox(t, name)
	const scroll = "site.hcl"
	text := b.Read(scroll)
	for _, f := range misreadEntries {
		cure, old := f.anew[0], f.anew[1]
		if old == "" {
			old = `path = "` + f.path + `"`
			cure += "\n" + old
		}
		text = strings.Replace(text, old, cure, 1)
	}
	b.Write(scroll, text)
	b.Apply()
	wantFiles(b, "after the cures", func(f olderEntry) string { return f.anew[2] })
	b.Want(0, "status")
	b.Destroy()
	wantFiles(b, "after the cures and destroy", func(f olderEntry) string { return f.text })
}
