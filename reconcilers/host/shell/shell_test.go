package shell

import (
	"maps"
	"os/exec"
	"slices"
	"strings"
	"testing"

	"pgregory.net/rapid"

	_ "golem/e2e/steady" // fixes the seed of the draws
)

func TestALineBreakMakesTheShellStopAtTheFirstFailure(t *testing.T) {
	for line, flag := range map[string]string{"false; true": "-c", "false\ntrue": "-ec", "true\n": "-ec"} {
		if got := Words(line); !slices.Equal(got, []string{"sh", flag, line}) {
			t.Errorf("%q runs as %q", line, got)
		}
	}
}

// show prints each of its arguments in brackets, so that a split word shows.
const show = `show() { for word; do printf "<%""s>" "$word"; done; }; `

// uses maps a line to its output. VALUE stands for the value.
var uses = map[string]string{
	`show %s`:                                   "<VALUE>",
	`show a%sb %s`:                              "<aVALUEb><VALUE>",
	`show "%s" 'x %s y' "x '%s' y"`:             "<VALUE><x VALUE y><x 'VALUE' y>",
	`show 'a "%s" \%s $%s' \'%s \\%s`:           `<a "VALUE" \VALUE $VALUE><'VALUE><\VALUE>`,
	`show "$(show %s '%s')"`:                    "<<VALUE><VALUE>>",
	"show \"`show %s`\"":                        "<<VALUE>>",
	`v=%s; set -- other; f() { show %s; }; f`:   "<VALUE>",
	`v=dogs; show ${v%s} ${u:-%s} "${u:-a%s}"`:  "<dog><VALUE><aVALUE>",
	"# it's %s\nshow é \\\n %s # or %s":         "<é><VALUE>",
	"cat <<END\n'%s' \"%s\" $(show %s)\nEND":    "'VALUE' \"VALUE\" <VALUE>\n",
	"cat <<'END'\n$x `y` \\%s\\\nEND\nshow %s":  "$x `y` \\VALUE\\\n<VALUE>",
	"cat <<-\"END\"; show %s\n\t%s %s\n\tEND\n": "VALUE VALUE\n<VALUE>",
}

func TestAValueReachesTheShellAsOneWordAndNeverAsCode(t *testing.T) {
	pieces := []string{
		"'", `"`, " ", "\t", "\n", "$", "$HOME", "$(echo code)", "`echo code`", `\`, ";", "&", "|", ">", "*", "~", "#", "}", ")", "%s", "-n",
		"\nEND\n", "/etc/a", "é", "\xff", "\x81", variable,
	}
	shells := []string{"sh"}
	if _, err := exec.LookPath("bash"); err == nil { // sh is bash on some hosts
		shells = append(shells, "bash")
	}
	lines := slices.Sorted(maps.Keys(uses))
	rapid.Check(t, func(t *rapid.T) {
		value := strings.Join(rapid.SliceOfN(rapid.SampledFrom(pieces), 0, 8).Draw(t, "value"), "")
		program := rapid.SampledFrom(shells).Draw(t, "shell")
		for _, line := range lines {
			argv, err := Fill(show+line, value)
			if err != nil {
				t.Fatalf("%s: %v", line, err)
			}
			got, err := exec.Command(program, argv[1:]...).CombinedOutput()
			if want := strings.ReplaceAll(uses[line], "VALUE", value); err != nil || string(got) != want {
				t.Fatalf("%s\nprints %q (%v), want %q", line, got, err, want)
			}
		}
	})
}

func TestAPlaceholderIsRefusedWhereItCannotBeOneWord(t *testing.T) {
	for line, want := range map[string]string{
		`echo $((%s + 1))`:         "sh cannot read the line",
		`echo $(($(echo %s) + 1))`: "arithmetic",
		`echo \%s`:                 `right after \`,
		`echo "$%s"`:               `right after \ or $`,
		`echo "%s`:                 "sh cannot read the line, at 1:6",
		"cat <<'E F'\n%s\nE F\n":   "unusual delimiter",
	} {
		if _, problems := CheckPlaceholders("undo", line); len(problems) != 1 || !strings.Contains(problems[0].Detail, want) {
			t.Errorf("%q: got %v, want %q", line, problems, want)
		}
	}
	for _, line := range []string{"true # %s", "echo ${v%s}", `echo "unclosed`} {
		if has, problems := CheckPlaceholders("undo", line); has || problems != nil {
			t.Errorf("%q: has a placeholder: %v, problems: %v", line, has, problems)
		}
	}
}
