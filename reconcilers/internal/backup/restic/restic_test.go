package restic

import (
	"slices"
	"testing"
)

func TestPatternsMatchAsResticsDo(t *testing.T) {
	const odd = "/srv/a [1] $HOME *\\\n"
	for _, c := range []struct{ patterns, excluded, saved []string }{
		{[]string{"/var/vmail/**/tmp/*"}, []string{"/var/vmail/tmp/a", "/var/vmail/x/y/tmp/a/b"}, []string{"/var/vmail/x/tmp", "/srv/tmp/a"}},
		{[]string{"*.tmp", "cache/"}, []string{"/a.tmp", "/srv/a.tmp/b", "/srv/cache"}, []string{"/srv/a.tmpl", "/srv/caches"}},
		{[]string{"/srv/*", "!/srv/wiki"}, []string{"/srv/a"}, []string{"/srv", "/srv/wiki/page"}},
		{[]string{Literal(odd)}, []string{odd}, []string{"/srv/a 1 $HOME *\\\n", "/srv/a [1] $HOME x\\\n"}},
	} {
		for _, file := range slices.Concat(c.excluded, c.saved) {
			if got := Parse(c.patterns).Match(file); got != slices.Contains(c.excluded, file) {
				t.Errorf("%q matches %q: %t", c.patterns, file, got)
			}
		}
	}
}

func TestAnErrorIsOnePlainLineWithEitherRestic(t *testing.T) {
	for stderr, want := range map[string]string{
		"Fatal: wrong password or no key found\n":                                                            "wrong password or no key found",
		`{"message_type":"exit_error","code":12,"message":"Fatal: wrong password or no key found"}`:          "wrong password or no key found",
		`{"message_type":"error","error":{"Op":"read","Path":"/a","Err":5},"during":"archival","item":"/a"}`: "/a: input/output error",
		"first\nwrite /x: no space left on device\n":                                                         "a disk is full (write /x: no space left on device)",
	} {
		if got := (&Error{Lines: messagesIn(stderr)}).Error(); got != want {
			t.Errorf("%q gives %q", stderr, got)
		}
	}
}
