package enginetest

import (
	"fmt"
	"strings"
	"testing"

	"golem/reconcilers/testkit/applytest"
	"golem/scrolls"
)

func systemUser(home, comment string) *scrolls.Glyph {
	return applytest.Glyph("user", scrolls.Attrs{"name": "app", "system": true, "home": home, "comment": comment})
}

func appLeaf(glyphs ...*scrolls.Glyph) *scrolls.Scroll {
	return applytest.ScrollOf(applytest.LeafOf("app", glyphs...))
}

func TestARunThatChangesAHomeAlsoChangesItsUser(t *testing.T) {
	for name, inHome := range map[string]func() *scrolls.Glyph{
		"the directory": func() *scrolls.Glyph {
			return applytest.Glyph("directory", scrolls.Attrs{"path": "/srv/app", "owner": "app"})
		},
		"a parent": func() *scrolls.Glyph {
			return applytest.Glyph("file", scrolls.Attrs{"path": "/srv/app/notes", "content": "x"})
		},
		"the keys": func() *scrolls.Glyph {
			return applytest.Glyph("file", scrolls.Attrs{"path": "/srv/app/.ssh/authorized_keys", "content": "# none\n"})
		},
	} {
		t.Run(name, func(t *testing.T) {
			h := rootsUserHost(t)
			found := printUsers(h, t)
			h.MustApply(t, appLeaf(systemUser("/srv/app", "one")))
			h.MustApply(t, appLeaf(inHome(), systemUser("/srv/app", "two")))
			if !strings.Contains(h.ReadFile(t, "/etc/passwd"), ":two:/srv/app:") {
				t.Errorf("the user has not changed:\n%s", h.ReadFile(t, "/etc/passwd"))
			}
			h.MustApply(t, nil)
			sameUsers(h, t, "after the destroy", found)
		})
	}
}

func TestAChangeOfTheKeysAloneIsNoChangeByHand(t *testing.T) {
	h := rootsUserHost(t)
	keys := func(text string) *scrolls.Glyph {
		return applytest.Glyph("file", scrolls.Attrs{"path": "/srv/app/.ssh/authorized_keys", "content": text})
	}
	h.MustApply(t, appLeaf(systemUser("/srv/app", "one"), keys("# one\n")))
	h.MustApply(t, appLeaf(keys("# two\n"), systemUser("/srv/app", "two")))
	if !strings.Contains(h.ReadFile(t, "/etc/passwd"), ":two:/srv/app:") {
		t.Errorf("the user has not changed:\n%s", h.ReadFile(t, "/etc/passwd"))
	}
}

func TestThePlanWarnsOfASystemUsersHomeThatNothingCreates(t *testing.T) {
	const cure = `/srv/app, declare that directory below the user, with owner = "app".`
	for name, c := range map[string]struct {
		scroll *scrolls.Scroll
		warns  bool
	}{
		"missing":  {appLeaf(systemUser("/srv/app", "")), true},
		"declared": {appLeaf(systemUser("/srv/app", ""), applytest.Glyph("directory", scrolls.Attrs{"path": "/srv/app", "owner": "app"})), false},
		"there":    {appLeaf(systemUser("/srv", "")), false},
		"none":     {appLeaf(systemUser("/nonexistent", "")), false},
	} {
		h := rootsUserHost(t)
		warnings := h.MustApply(t, c.scroll).Plan.Warnings
		if got := fmt.Sprint(warnings); (len(warnings) > 0) != c.warns || strings.Contains(got, cure) != c.warns {
			t.Errorf("%s: the warnings are %s", name, got)
		}
		if again := h.MustApply(t, c.scroll).Plan.Warnings; len(again) > 0 {
			t.Errorf("%s: a second run warns: %v", name, again)
		}
	}
}
