package fleet

import (
	"cmp"
	"encoding/json"
	"errors"
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"testing"

	"github.com/rogpeppe/go-internal/testscript"

	"golem/e2e/internal/harness"
	"golem/e2e/steady"
)

// notWithOn are the lines of scripts that stay local, by a part of their text, each with the reason.
var notWithOn = []struct{ script, line, why string }{
	{"story_rollback", "exits 1 golem rollback --root tree --auto-approve\n", "with several scrolls, --on rolls back the newest run of any"},
	{"rollback_passes_over_a_destroyed_scroll", "exits 1 golem rollback", "with several scrolls, --on rolls back the newest run of any"},
	{"validate_warns_of_unread_values", "--root tree", "its inventory has the tree's hostname, and not the host of --on"},
	{"policy_reaches_enactment_knob_by_knob", "--json", "--on prints each host's report, and not its events"},
	{"plan_while_another_runs", "apply", "a local plan finds the scroll's defaulted name bound to MACHINE:PATH"},
	{"story_plan_files", ".plan", "it shows, cuts and forges one host's plan file, and --on saves a file of several"},
}

// TestOnIsLocal runs the scripts a second time. Each plan, apply, destroy, rollback and graph goes through --on then, to a host
// that is the script's own directory, and the script sees that host's answer: so trees, texts, JSON and exit codes must be
// those of a local run. The stories always run, and all others in a soak.
func TestOnIsLocal(t *testing.T) {
	steady.Slow(t, "it takes long")
	dir := t.TempDir()
	cache, err := storeGolem(dir)
	harness.NoError(t, err)
	harness.NoError(t, os.Mkdir(dir+"/bin", 0o755))
	harness.NoError(t, os.WriteFile(dir+"/bin/ssh", []byte("#!/bin/sh\nfor line; do :; done\nXDG_CACHE_HOME="+cache+" exec sh -c \"$line\"\n"), 0o755))
	files, err := filepath.Glob("../testdata/script/*.txtar")
	harness.NoError(t, err)
	params := harness.ScriptParams(t)
	params.Dir, params.UpdateScripts = "", false
	golemLine := regexp.MustCompile(`(?m)^((?:\[\S+\] )*)(?:exec|(!) exec|exits (\d+)) golem ((?:.* )?(?:plan|apply|destroy|rollback|graph)(?: .*[^&\n])?)$`)
	for i, file := range files {
		name, script := strings.TrimSuffix(filepath.Base(file), ".txtar"), harness.ReadPage(t, file)
		isTaken := strings.HasPrefix(name, "story_") || steady.InShard(t, i)
		if !isTaken || !golemLine.MatchString(script) {
			continue
		}
		var second strings.Builder
		for line := range strings.Lines(script) {
			if !slices.ContainsFunc(notWithOn, func(e struct{ script, line, why string }) bool {
				return e.script == name && strings.Contains(line, e.line)
			}) {
				line = golemLine.ReplaceAllString(line, "${1}on 0${2}${3} ${4}")
			}
			second.WriteString(line)
		}
		params.Files = append(params.Files, filepath.Join(dir, name+".txtar"))
		harness.NoError(t, os.WriteFile(filepath.Join(dir, name+".txtar"), []byte(second.String()), 0o644))
	}
	setup := params.Setup
	params.Setup = func(env *testscript.Env) error {
		err := setup(env)
		env.Setenv("PATH", dir+"/bin:"+env.Getenv("PATH"))
		return err
	}
	params.Cmds["on"] = golemOn
	testscript.Run(t, params)
}

// on CODE ARGS… runs golem with --on, and leaves the host's answer as the output. The code "!" stands for any failure.
func golemOn(ts *testscript.TestScript, _ bool, args []string) {
	want, args := strings.TrimPrefix(args[0], "0"), args[1:]
	on := []string{"--on", "there"}
	if staysLocal(args) {
		on = nil
	}
	code := 0
	if exit, ok := errors.AsType[*exec.ExitError](ts.Exec("golem", append(on, args...)...)); ok {
		code = exit.ExitCode()
	}
	stdout, stderr := ts.ReadFile("stdout"), ts.ReadFile("stderr")
	if on != nil {
		stdout, stderr, code = hostsAnswer(hostsHint.ReplaceAllString(stdout, "golem "), hostsHint.ReplaceAllString(stderr, "golem "), code)
		machine, _ := os.Hostname()
		stdout, stderr = strings.ReplaceAll(stdout, machine+":/", "/"), strings.ReplaceAll(stderr, machine+":/", "/")
	}
	fmt.Fprint(ts.Stdout(), stdout)
	fmt.Fprint(ts.Stderr(), stderr)
	isAnyFailure := want == "!" && code != 0
	if fmt.Sprint(code) != cmp.Or(want, "0") && !isAnyFailure {
		ts.Fatalf("exit code %d, want %s", code, want)
	}
}

// staysLocal reports whether a command line is none for --on: another command's, or one that asks for help.
func staysLocal(args []string) bool {
	first := slices.IndexFunc(args, func(arg string) bool {
		return slices.Contains([]string{"plan", "apply", "destroy", "rollback", "graph"}, arg)
	})
	return first < 0 || first > 0 && !strings.HasPrefix(args[0], "-") || slices.Contains(args, "--help") || slices.Contains(args, "--on")
}

// Around one host's answer, --on prints its name and a table. A command that the host suggests gets --on.
var (
	hostsTitle = regexp.MustCompile(`(?m)^(\x1b\[1m)?== there(\x1b\[0m)?\n|^there: `)
	hostsTable = regexp.MustCompile(`(?s)(^|\n)(\x1b\[\d+m)?HOST .*`)
	hostsHint  = regexp.MustCompile(`golem --on there( --(state|root) ('[^']*'|\S+))* `)
	hostsError = regexp.MustCompile(`(?m)^golem: there( is left out)?:\n|there( is left out)?: `)
)

// hostsAnswer takes off what --on adds. A host that was not touched has its own exit code, where all hosts have 3.
func hostsAnswer(stdout, stderr string, code int) (string, string, int) {
	var doc struct{ Hosts []hostResult }
	if json.Unmarshal([]byte(stdout), &doc) == nil && len(doc.Hosts) == 1 {
		h := doc.Hosts[0]
		if stdout = ""; h.Report != nil {
			line, _ := json.Marshal(h.Report) // which puts it on one line
			stdout = strings.NewReplacer(`\u003c`, "<", `\u003e`, ">", `\u0026`, "&").Replace(string(line)) + "\n"
		} else if h.Plan != nil {
			stdout = strings.ReplaceAll(string(h.Plan), "\n      ", "\n") + "\n"
		}
		return stdout, hostsError.ReplaceAllString(stderr, ""), h.ExitCode
	}
	table := hostsTable.FindString(stdout)
	if code == 3 && (table == "" || regexp.MustCompile(`\nthere +\S+ +failed `).MatchString(table)) {
		code = 1
	}
	if _, failures, ok := strings.Cut(table, "\n\nthere: "); ok && stderr == "" { // of a run that had begun
		stderr = "golem: " + strings.ReplaceAll(failures, "\n  hint: ", "\nhint: ")
	}
	if table != "" || strings.Contains(stdout, "== there") {
		stdout = strings.TrimRight(hostsTitle.ReplaceAllString(strings.TrimSuffix(stdout, table), ""), "\n") + "\n"
	}
	return strings.TrimPrefix(stdout, "\n"), hostsError.ReplaceAllString(stderr, ""), code
}
