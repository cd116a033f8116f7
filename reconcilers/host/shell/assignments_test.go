package shell

import (
	"reflect"
	"testing"
)

func TestAssignmentsAreReadAsBashReadsThem(t *testing.T) {
	got, err := Assignments("directory=\nignore=('/a b' '/it'\\''s=)' '' '*')\nkeep=()\nexport KEY='two\r\nlines=$x'\\'''\nschedule='*-*-* 04:00'\n")
	want := map[string][]string{
		"directory": nil, "ignore": {"/a b", "/it's=)", "", "*"}, "keep": nil, "KEY": {"two\r\nlines=$x'"}, "schedule": {"*-*-* 04:00"},
	}
	if err != nil || !reflect.DeepEqual(got, want) {
		t.Errorf("got %q, %v", got, err)
	}
	for _, text := range []string{"a='open\n", "a=$(reboot)\n"} {
		if got, err := Assignments(text); err == nil {
			t.Errorf("%q gives %q", text, got)
		}
	}
}

func TestSettingsSkipALineThatIsNoShell(t *testing.T) {
	got := Settings("# a=b\nNAME=Some (Linux)\nID=\"my \\\"own\\\"\"\r\ndbc_dbname='it'\\''s'\nEMPTY=\n")
	if want := map[string]string{"ID": `my "own"`, "dbc_dbname": "it's", "EMPTY": ""}; !reflect.DeepEqual(got, want) {
		t.Errorf("got %q", got)
	}
}

func TestAnExportWithoutAValueKeepsTheEarlierOne(t *testing.T) {
	if values, err := Assignments("A=1\nexport A\n"); err != nil || len(values["A"]) != 1 || values["A"][0] != "1" {
		t.Errorf("got %q: %v", values, err)
	}
}
