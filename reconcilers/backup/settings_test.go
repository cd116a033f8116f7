package backup

import (
	"reflect"
	"testing"
)

func TestSettingsStayTheTextThatTheModuleWrote(t *testing.T) {
	got := parseAssignments("directory=\nignore=('/a b' '/it'\\''s=)')\nkeep=()\nexport KEY='two\nlines=$x'\\'''\nschedule='*-*-* 04:00'\n")
	want := map[string][]string{"ignore": {"/a b", "/it's=)"}, "KEY": {"two\nlines=$x'"}, "schedule": {"*-*-* 04:00"}}
	if !reflect.DeepEqual(got, want) {
		t.Errorf("got %q", got)
	}
}
