package access

import (
	"testing"

	"golem/scrolls"
)

func TestInvalidAccessArgumentsAreReported(t *testing.T) {
	for _, c := range []struct {
		attrs scrolls.Attrs
		attr  string
		want  string
	}{
		{scrolls.Attrs{"path": "/x", "perms": "r"}, "", "Missing user or group"},
		{scrolls.Attrs{"path": "/x", "perms": "r", "user": "a", "group": "b"}, "group", "Both user and group are set"},
		{scrolls.Attrs{"path": "/x", "perms": "rq", "user": "a"}, "perms", "Invalid permissions"},
		{scrolls.Attrs{"path": "/x", "perms": "", "user": "a"}, "perms", "Invalid permissions"},
		{scrolls.Attrs{"path": "/x", "perms": "rr", "user": "a"}, "perms", "Invalid permissions"},
		{scrolls.Attrs{"path": "/x", "perms": "r", "user": ""}, "user", "Not a name"},
		{scrolls.Attrs{"path": "x", "perms": "r", "user": "a"}, "path", "Path is not absolute"},
		{scrolls.Attrs{"path": "/etc", "perms": "r", "user": "a"}, "path", "Path is protected"},
	} {
		problems := Kind.Check(c.attrs)
		if len(problems) != 1 || problems[0].Summary != c.want || problems[0].Attr != c.attr {
			t.Errorf("%v: %+v, want %q at %q", c.attrs, problems, c.want, c.attr)
		}
	}
}
