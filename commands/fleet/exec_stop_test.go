package fleet

import (
	"fmt"
	"os/exec"
	"slices"
	"strings"
	"testing"

	"golem/reconcilers/host/shell"
)

func TestExecsScriptsPassThroughAnyLoginShell(t *testing.T) {
	for _, script := range []string{execScript, execStopScript, processFinder} {
		if line := asOneLine(script); strings.ContainsAny(line, `'\!`) {
			t.Errorf("fish or csh would change %s", line)
		}
	}
}

func TestOnlyTheCommandsOwnProcessesAreFound(t *testing.T) {
	const since, loginSession = 500, 90
	stat := func(pid int, name, state string, parent, group, session, started int) string {
		return fmt.Sprintf("/proc/%d/stat:%[1]d (%s) %s %d %d %d%s 1 0 %d 0\n", pid, name, state, parent, group, session, strings.Repeat(" 0", 13), started)
	}
	others := stat(90, "server", "S", 1, 90, loginSession, 10) +
		stat(91, "other login", "S", 90, 91, loginSession, 600) +
		stat(100, "sh", "S", 90, 100, loginSession, since) +
		stat(101, "timeout", "S", 100, 101, loginSession, 501) +
		stat(102, "its orphan", "S", 1, 101, loginSession, 502) +
		stat(103, "a) S 1 1 1", "S", 100, 103, 103, 503) +
		stat(104, "its orphan", "S", 1, 104, 103, 504) +
		stat(105, "ended", "Z", 100, 100, loginSession, 505) +
		stat(106, "daemon", "S", 1, 106, 106, 1000)
	for table, seesAll := range map[string]string{stat(1, "init", "S", 0, 1, 1, 0) + others: "1", others: ""} {
		awk := exec.Command("awk", "-v", "ids=100 77", "-v", fmt.Sprint("shared=", loginSession), "-v", fmt.Sprint("since=", since), asOneLine(processFinder))
		awk.Stdin = strings.NewReader(table)
		out, err := awk.Output()
		if err != nil {
			t.Fatal(err)
		}
		got := shell.Settings(string(out))
		for name, want := range map[string]string{"alive": "100 101 102 103 104", "ids": "100 101 102 103 104", "orphans": "106", "sees_all": seesAll} {
			if pids := slices.Sorted(strings.FieldsSeq(got[name])); strings.Join(pids, " ") != want {
				t.Errorf("%s is %v, want %s", name, pids, want)
			}
		}
	}
}
