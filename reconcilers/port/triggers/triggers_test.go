package triggers_test

import (
	"strings"
	"testing"

	_ "golem/reconcilers" // the kinds' traits
	"golem/reconcilers/port"
	"golem/reconcilers/port/triggers"
	"golem/scrolls"
)

func TestAPathCoversTheGlyphsAtOrBeneathIt(t *testing.T) {
	for _, c := range []struct {
		entry string
		key   scrolls.Key
		want  bool
	}{
		{"/etc/nginx", "directory:/etc/nginx", true},
		{"/etc/nginx/", "link:/etc/nginx/sites-enabled/a", true},
		{"/etc/nginx", "file:/etc/nginx2/a", false},
		{"/etc/nginx", "directory:/etc", false},
		{"/etc/php/*/fpm", "entry:/etc/php/8.2/fpm/php.ini:PHP.memory_limit", true},
		{"/etc/php/*/fpm", "entry:/etc/php/8.2/cli/php.ini:PHP.memory_limit", false},
		{"/etc/nginx/**", "file:/etc/nginx/a/b", true},
		{"/etc/nginx/**", "directory:/etc/nginx", false},
		{"/etc/**/*.conf", "file:/etc/a/b/c.conf", true},
		{"/etc/**/*.conf", "file:/etc/c.conf", true},
		{"/etc/**/*.conf", "file:/etc/a/c.ini", false},
		{"/srv/app:80", scrolls.MakeKey("line", "/srv/app:80/a", "x"), true},
		{"/srv/a[1]", scrolls.MakeKey("file", "/srv/a[1]"), true},
		{"/srv/app/conf", "git:/srv/app", true},
		{"/srv/app/conf", "directory:/srv/app:recursive", true},
		{"/srv/app/conf", "git:/srv/app2", false},
		{"/etc/fstab", "fstab:/mnt/data", true},
		{"/mnt/data", "fstab:/mnt/data", false},
		{"/mnt/data", "mount:/mnt/data", true},
		{"/usr/bin", "command:/usr/bin/make", false},
		{"/etc/nginx", "apt:nginx", false},
	} {
		if got := triggers.Of(port.Trigger{On: []string{c.entry}}, nil).Covers(c.key); got != c.want {
			t.Errorf("%s covers %s: %v, want %v", c.entry, c.key, got, c.want)
		}
	}
}

func TestAFilesKeyCoversItsEditsUnlessAnotherTriggerNamesThem(t *testing.T) {
	for _, c := range []struct {
		restartOn, reloadOn string
		key                 scrolls.Key
		want                bool
	}{
		{"file:/etc/a", "", "line:/etc/a:x", true},
		{"file:/etc/a", "", "region:/etc/a:x", true},
		{"file:/etc/a:1", "", "entry:/etc/a%3A1:x", true},
		{"file:/etc/a", "", "link:/etc/a", false},
		{"file:/etc/*", "", "line:/etc/a:x", false},
		{"file:/etc/a", "line:/etc/a:x", "line:/etc/a:x", false},
		{"file:/etc/a", "line:/etc/a", "line:/etc/a:x", false},
		{"file:/etc/a", "line:/etc/a:y", "line:/etc/a:x", true},
		{"file:/etc/a", "/etc", "line:/etc/a:x", true},
	} {
		g := &scrolls.Glyph{Attrs: scrolls.Attrs{"restart_on": []any{c.restartOn}, "reload_on": port.AnyList(strings.Fields(c.reloadOn))}}
		if got := triggers.Of(port.Trigger{Action: "restart", On: []string{c.restartOn}}, g).Covers(c.key); got != c.want {
			t.Errorf("%s, beside reload_on %q, covers %s: %v, want %v", c.restartOn, c.reloadOn, c.key, got, c.want)
		}
	}
}

func TestABadPathGetsOneMessage(t *testing.T) {
	for entry, want := range map[string]string{
		"/etc/nginx": "", "/etc/nginx/": "", "/etc/*/a..b": "", "file:/etc/*": "", "command:db/init": "",
		"etc/nginx": "Path is not absolute", "./site.conf": "Path is not absolute", "site.conf": "Not a key or a path", "": "Not a key or a path",
		"/": "Path is the whole host", "//": "Path is the whole host", "/etc/..": "Path is the whole host",
		"/etc/../srv": "Path is not clean", "/etc//nginx": "Path is not clean",
		"/etc/[a": "Not a pattern", "file:/etc/[a": "Not a pattern",
	} {
		got := ""
		for _, p := range triggers.Check("reload_on", entry) {
			got += p.Summary
		}
		if got != want {
			t.Errorf("%q gets %q, want %q", entry, got, want)
		}
	}
}
