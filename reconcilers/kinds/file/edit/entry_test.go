package edit

import (
	"encoding/json"
	"errors"
	"os"
	"strings"
	"testing"

	"github.com/google/go-cmp/cmp"

	"golem/reconcilers/kinds/file/formats"
	"golem/reconcilers/port"
	"golem/scrolls"
)

func TestEntryKeysHaveTheSpecifiedFormat(t *testing.T) {
	n := func(text string) json.Number { return json.Number(text) }
	for _, c := range []struct {
		a    scrolls.Attrs
		want scrolls.Key
	}{
		{scrolls.Attrs{"path": "/p", "key": "a.b.c", "value": "x"}, "entry:/p:a.b.c"},
		{scrolls.Attrs{"path": "/p", "key": []any{"a", n("0"), "b.c"}, "value": "x"}, "entry:/p:a.0.b%2Ec"},
		{scrolls.Attrs{"path": "/p", "key": []any{`remote "origin"`, "url"}, "value": "x"}, `entry:/p:remote "origin".url`},
		{scrolls.Attrs{"path": "/p", "key": []any{"", "x:y%"}, "absent": true}, "entry:/p:.x%3Ay%25"},
		{scrolls.Attrs{"path": "/p", "key": "a", "member": "m"}, "entry:/p:a:[m]"},
		{scrolls.Attrs{"path": "/p", "key": "a", "member": "1.5:[x]"}, "entry:/p:a:[1.5%3A%5Bx%5D]"},
		{scrolls.Attrs{"path": "/p", "key": "a", "member": "1"}, `entry:/p:a:["1"]`},
		{scrolls.Attrs{"path": "/p", "key": "a", "member": n("1")}, "entry:/p:a:[1]"},
		{scrolls.Attrs{"path": "/p", "key": "a", "member": nil}, "entry:/p:a:[null]"},
		{scrolls.Attrs{"path": "/p", "key": "a", "member": map[string]any{"b": n("1"), "a": "<"}}, `entry:/p:a:[{"a"%3A"<","b"%3A1}]`},
		{scrolls.Attrs{"path": "/p", "key": "a", "value": "x", "document": n("1")}, "entry:/p:document 1:a"},
		{scrolls.Attrs{"path": "/p", "key": "a", "word": "quiet"}, "entry:/p:a:[quiet]"},
		{scrolls.Attrs{"path": "/p.ini", "key": []any{"Peer", map[string]any{"PublicKey": "b="}, "IPs"}, "value": "x"}, "entry:/p.ini:Peer.PublicKey=b=.IPs"},
	} {
		if got := EntryKind.KeyOf(c.a); got != c.want {
			t.Errorf("%v: key %s, want %s", c.a, got, c.want)
		}
	}
}

func TestEntryIsTheSameHoweverItsKeyIsWritten(t *testing.T) {
	id := func(a scrolls.Attrs) scrolls.ContentID {
		return cid(&scrolls.Glyph{Kind: "entry", Attrs: a})
	}
	a := scrolls.Attrs{"path": "/p.json", "key": "a.b", "value": "x"}
	b := scrolls.Attrs{"path": "/p.json", "key": []any{"a", "b"}, "value": "x", "format": "json", "absent": false}
	if id(a) != id(b) {
		t.Error("two spellings of one entry have two content ids")
	}
	b["value"] = "y"
	if id(a) == id(b) {
		t.Error("another value has the same content id")
	}
}

func TestFormatsAreDetectedFromFileNames(t *testing.T) {
	for path, want := range map[string]string{
		"/etc/docker/daemon.json": "json", "/srv/x.yml": "yaml", "/etc/app/config.toml": "toml", "/etc/php/8.2/php.ini": "ini",
		"/etc/systemd/system/x.service": "ini", "/etc/systemd/system/x.service.d/10.conf": "ini", "/etc/systemd/resolved.conf": "ini",
		"/etc/ssh/sshd_config": "keyword", "/etc/ssh/sshd_config.d/10-x.conf": "keyword", "/etc/default/grub": "env", "/srv/.env": "env",
		"/root/.gitconfig": "ini", "/srv/repo/.git/config": "ini", "/etc/containers/registries.conf": "toml", "/usr/share/applications/x.desktop": "ini",
		"/etc/cloud/cloud.cfg": "yaml", "/etc/cloud/cloud.cfg.d/90_x.cfg": "yaml", "/usr/share/containers/containers.conf": "toml",
		"/etc/nginx/nginx.conf": "", "/etc/motd": "",
	} {
		if got := FormatOf(scrolls.Attrs{"path": path}); got != want {
			t.Errorf("%s: format %q, want %q", path, got, want)
		}
	}
	if got := FormatOf(scrolls.Attrs{"path": "/x.json", "format": "yaml"}); got != "yaml" {
		t.Errorf("a format that is written counts %q", got)
	}
}

func TestDialectsAreDetectedFromPaths(t *testing.T) {
	for path, want := range map[string]string{
		"/etc/php/8.2/fpm/php.ini": "php", "/etc/php/8.2/cli/conf.d/10-x.ini": "php", "/usr/local/etc/php/conf.d/x.ini": "php", "/etc/php/8.2/fpm/pool.d/www.conf": "php",
		"/etc/mysql/mariadb.conf.d/50-server.cnf": "mysql", "/root/.my.cnf": "mysql", "/root/.gitconfig": "git", "/srv/repo/.git/config": "git",
		"/etc/systemd/system/x.service.d/10.conf": "systemd", "/etc/systemd/network/10-eth.network": "systemd", "/etc/samba/smb.conf": "samba",
		"/usr/share/applications/x.desktop": "desktop", "/etc/ssl/openssl.cnf": "openssl", "/etc/sysctl.d/60-app.conf": "sysctl", "/etc/wireguard/wg0.conf": "wireguard",
		"/srv/app/.env": "compose", "/srv/app/prod.env": "compose", "/etc/default/grub": "shell", "/root/.ssh/config": "ssh", "/etc/ssh/sshd_config.d/x.conf": "sshd",
		"/etc/postgresql/15/main/postgresql.conf": "postgresql", "/etc/postgresql/15/main/conf.d/a.conf": "postgresql", "/etc/postgresql/15/main/pg_hba.conf": "",
		"/etc/postfix/main.cf": "postfix", "/etc/postfix/master.cf": "", "/srv/app/config.ini": "", "/etc/app/other.cnf": "",
	} {
		if got := EntrySetting(scrolls.Attrs{"path": path}).Dialect; got != want {
			t.Errorf("%s: dialect %q, want %q", path, got, want)
		}
	}
	page, err := os.ReadFile("../../../../docs/kinds/entry.md")
	if err != nil {
		t.Fatal(err)
	}
	for _, d := range formats.Dialects() {
		if !strings.Contains(string(page), "`"+d.Name+"`") || d.Doc == "" {
			t.Errorf("the page does not name the dialect %s, or it has no source", d.Name)
		}
	}
}

func TestInvalidEntryArgumentsAreRejectedBeforeAnyFileIsRead(t *testing.T) {
	n := func(text string) json.Number { return json.Number(text) }
	for _, c := range []struct {
		name string
		a    scrolls.Attrs
		want string
	}{
		{"no such dialect", scrolls.Attrs{"path": "/x.ini", "key": "a.b", "value": "x", "dialect": "perl"}, "dialect: Dialect is not known"},
		{"a dialect of another format", scrolls.Attrs{"path": "/x.env", "key": "a", "value": "x", "dialect": "php"}, "dialect: Dialect is not known"},
		{"what the program could not read back", scrolls.Attrs{"path": "/etc/samba/smb.conf", "key": "a.b", "value": "x "}, "value: Value cannot be written in this file format"},
		{"two words", scrolls.Attrs{"path": "/x.ini", "key": "a.b", "word": "x y"}, "word: Value is not a single word"},
		{"a separator of nothing", scrolls.Attrs{"path": "/x.ini", "key": "a.b", "value": "x", "separator": ","}, "separator: Argument does not apply here"},
		{"a choice without items", scrolls.Attrs{"path": "/x.env", "key": []any{"a", map[string]any{"b": "c"}, "d"}, "value": "x"}, "key: Key cannot be read"},
		{"no format", scrolls.Attrs{"path": "/etc/motd", "key": "a", "value": "x"}, "path: Format is not known"},
		{"another format", scrolls.Attrs{"path": "/x.json", "format": "xml", "key": "a", "value": "x"}, "format: Format is not known"},
		{"an empty key", scrolls.Attrs{"path": "/x.json", "key": "", "value": "x"}, "key: Key cannot be read"},
		{"an empty step", scrolls.Attrs{"path": "/x.json", "key": "a..b", "value": "x"}, "key: Key cannot be read"},
		{"a negative step", scrolls.Attrs{"path": "/x.json", "key": []any{n("-1")}, "value": "x"}, "key: Key cannot be read"},
		{"half a step", scrolls.Attrs{"path": "/x.json", "key": []any{n("1.5")}, "value": "x"}, "key: Key cannot be read"},
		{"a step that is a list", scrolls.Attrs{"path": "/x.json", "key": []any{[]any{}}, "value": "x"}, "key: Key cannot be read"},
		{"a number for a key", scrolls.Attrs{"path": "/x.json", "key": n("1"), "value": "x"}, "key: Key cannot be read"},
		{"no steps", scrolls.Attrs{"path": "/x.json", "key": []any{}, "value": "x"}, "key: Key selects the whole file"},
		{"nothing", scrolls.Attrs{"path": "/x.json", "key": "a"}, ": Entry without a value"},
		{"not absent", scrolls.Attrs{"path": "/x.json", "key": "a", "absent": false}, ": Entry without a value"},
		{"two things", scrolls.Attrs{"path": "/x.json", "key": "a", "value": nil, "member": "x"}, "member: Entry has conflicting arguments"},
		{"two more", scrolls.Attrs{"path": "/x.json", "key": "a", "member": "x", "before": "y", "absent": true}, "absent: Entry has conflicting arguments"},
		{"before and after", scrolls.Attrs{"path": "/x.json", "key": "a", "member": "x", "before": "y", "after": "z"}, "after: Both before and after are set"},
		{"a place for no member", scrolls.Attrs{"path": "/x.json", "key": "a", "value": "x", "before": "y"}, "before: before and after need a member"},
		{"an absent place", scrolls.Attrs{"path": "/x.json", "key": []any{"a", n("0")}, "absent": true}, "key: List element cannot be removed by its index"},
		{"a document of JSON", scrolls.Attrs{"path": "/x.json", "key": "a", "value": "x", "document": n("1")}, "document: Only YAML has documents"},
		{"half a document", scrolls.Attrs{"path": "/x.json", "key": "a", "value": "x", "document": n("0.5")}, "document: Invalid document number"},
		{"nothing wrong", scrolls.Attrs{"path": "/x.json", "key": []any{"a", n("0")}, "value": nil, "document": n("0")}, ""},
		{"a member of the root", scrolls.Attrs{"path": "/x.json", "key": []any{}, "member": "x"}, ""},
	} {
		var got []string
		for _, p := range checkEntry(c.a) {
			got = append(got, p.Attr+": "+p.Summary)
		}
		if diff := cmp.Diff(c.want, strings.Join(got, "\n")); diff != "" {
			t.Errorf("%s: %s", c.name, diff)
		}
	}
}

func TestAnUneditableEntryIsReportedWithItsPosition(t *testing.T) {
	g := &scrolls.Glyph{Kind: "entry", Attrs: scrolls.Attrs{"path": "/x.json", "key": "a.b", "value": "x"}}
	_, err := putEntry(g, []byte("{\n  \"a\": 1\n}"), -1)
	ae, ok := errors.AsType[*port.AttrError](err)
	if !ok || ae.Attr != "key" || !strings.HasPrefix(ae.Error(), "line 2, column 8: ") {
		t.Errorf("%T %v", err, err)
	}
	if _, ok := formats.Formats["json"]; !ok {
		t.Error("there is no JSON")
	}
}

// TestAnEntryThatCannotBeUndoneIsReportedAndItsOriginalBackedUp: a text that nobody can read any more still holds golem's
// value, so it is not told as gone; what golem had replaced goes to what is kept.
func TestAnEntryThatCannotBeUndoneIsReportedAndItsOriginalBackedUp(t *testing.T) {
	for _, c := range []struct {
		path, text, alien string
		key, value        any
		why, lost         string
	}{
		{"/x.json", `{"a": 1}`, `{"a": 2,, }`, "a", json.Number("2"), "line 1, column 9: ", "1\n"},
		{"/x.yaml", "a: one\n", "a: two\n\tb: [\n", "a", "two", "line ", " one\n"},
		{"/x.toml", "a = 1\n", "a = 2\nb\n", "a", json.Number("2"), "line 2, ", "1\n"},
		{"/x.ini", "[a]\nb=1\n", "[a]\nb=2\n[c\n", "a.b", json.Number("2"), "line 3, ", "1\n"},
		{"/x.json", `{"a": 1}`, `{"b": 2}`, "a", json.Number("2"), "", ""},
	} {
		g := editGlyph(t, "entry", scrolls.Attrs{"path": c.path, "key": c.key, "value": c.value})
		_, inverse := put(t, g, c.text)
		off := peelEntry(g, inverse, []byte(c.alien))
		if string(off.Content) != c.alien || !strings.HasPrefix(off.Why, c.why) || (off.Why == "") != (c.why == "") || string(off.Lost) != c.lost {
			t.Errorf("%s %q: it gives %q, told as %q, and keeps %q", c.path, c.alien, off.Content, off.Why, off.Lost)
		}
	}
}

// TestUndoingAnEntryKeepsOrBacksUpManuallyAddedComments: it goes with the value that it stands in, and so
// to what is kept; one beside the value stays where it is.
func TestUndoingAnEntryKeepsOrBacksUpManuallyAddedComments(t *testing.T) {
	list := []any{"x", "y"}
	for _, c := range []struct{ path, text, alien, want, lost string }{
		{"/x.yaml", "b: 1\n", "b: 1\na:\n  - x\n  # his\n  - y\n", "b: 1\n", "a:\n  - x\n  # his\n  - y\n"},
		{"/x.yaml", "b: 1\n", "b: 1 # his\na:\n  - x\n  - y\n", "b: 1 # his\n", ""},
		{"/x.yaml", "b: 1\na: 1\n", "b: 1\na:\n  - x\n  - y\n# his\n", "b: 1\na: 1\n# his\n", ""},
		{"/x.toml", "a = 1\n", "a = [ # his\n \"x\", \"y\" ]\n", "a = 1\n", "a = [ # his\n \"x\", \"y\" ]\n"},
		{"/x.toml", "a = 1 # why\n", "a = [\"x\", \"y\"] # why\n# his\n", "a = 1 # why\n# his\n", ""},
		{"/x.json", "{\"b\": 1}", "{\"b\": 1, \"a\": [\"x\", // his\n\"y\"]}", "{\"b\": 1}", "{\"b\": 1, \"a\": [\"x\", // his\n\"y\"]}"},
	} {
		g := editGlyph(t, "entry", scrolls.Attrs{"path": c.path, "key": "a", "value": list})
		_, inverse := put(t, g, c.text)
		if off := peelEntry(g, inverse, []byte(c.alien)); string(off.Content) != c.want || string(off.Lost) != c.lost {
			t.Errorf("%q: it gives %q and keeps %q", c.alien, off.Content, off.Lost)
		}
	}
}
