package cli

import (
	"encoding/json"
	"fmt"
	"os/exec"
	"slices"
	"strings"
	"testing"

	"golem/e2e/internal/harness"
)

// everyOp has, on a stage where everyOpBefore was applied and the motd changed by hand,
// an op of each sort, links and secrets in it.
const everyOpBefore = `
name = "web"
scroll "a" {
  file "/etc/motd" { content = "hello\n" }
  file "/etc/conf" { content = "one\n" }
  file "/srv/made/gone" { content = "x" }
  link "/etc/zone" { target = "/usr/share/zoneinfo/UTC" }
}
`

const everyOp = `
name = "web"
scroll "a" {
  file "/etc/motd" { content = "hello\n" }
  file "/etc/conf" { content = "two\n" }
  link "/etc/zone" { target = "/usr/share/zoneinfo/Europe/Berlin" }
}
scroll "b" {
  directory "/srv/data" { mode = "0750" }
  file "/etc/key" {
    content   = sensitive("hush")
    sensitive = true
  }
  line "db" {
    path = "/etc/hosts"
    line = "10.0.0.5 db"
  }
}
`

// stageEveryOp prepares a stage for everyOp.
func stageEveryOp(t *testing.T) *harness.Stage {
	s := harness.NewStage(t)
	s.Write(t, "etc/hosts", "127.0.0.1 localhost\n")
	s.Write(t, "etc/conf", "found\n")
	s.Declare(t, everyOpBefore)
	s.Run(t, 0, "apply", "--auto-approve")
	s.Write(t, "etc/motd", "by hand\n")
	s.Declare(t, everyOp)
	return s
}

func TestPlanJSONFitsItsSchema(t *testing.T) {
	v := harness.NewValidator()
	s := stageEveryOp(t)
	doc := v.Fits(t, "plan.schema.json", s.Run(t, 0, "plan", "--json").Stdout)
	ops := map[any]bool{}
	for _, c := range doc["changes"].([]any) {
		ops[c.(map[string]any)["op"]] = true
	}
	for _, op := range []string{"install", "replace", "repair", "remove"} {
		if !ops[op] {
			t.Errorf("the plan has no %s, so the schema was not tried on one", op)
		}
	}
	if text := fmt.Sprint(doc); strings.Contains(text, "hush") {
		t.Error("the secret is in the JSON")
	}
	s.Run(t, 0, "apply", "--auto-approve")
	for _, flag := range []string{"--json", "--destroy", "--no-observe"} {
		doc := v.Fits(t, "plan.schema.json", s.Run(t, 0, "plan", "--json", flag).Stdout)
		if changes := len(doc["changes"].([]any)); (changes == 0) != (flag != "--destroy") {
			t.Errorf("plan %s has %d changes", flag, changes)
		}
	}
}

func TestValidateAndDriftJSONFitTheirSchemas(t *testing.T) {
	v := harness.NewValidator()
	s := stageEveryOp(t)
	d := v.Fits(t, "drift.schema.json", s.Run(t, 0, "plan", "--drift", "--json").Stdout)
	moved := map[any]bool{}
	for _, m := range d["moved"].([]any) {
		moved[m.(map[string]any)["by"]] = true
	}
	if !moved["scroll"] || !moved["host"] && !moved["both"] {
		t.Errorf("the drift is %v, so the schema was not tried on all", d)
	}
	ok := v.Fits(t, "validate.schema.json", s.Run(t, 0, "validate", "--json").Stdout)
	if ok["valid"] != true || ok["glyphs"] == 0.0 {
		t.Errorf("of a valid scroll it says %v", ok)
	}
	s.Declare(t, "file \"/etc/a\" {\n  contnet = 1\n}\nfile \"/etc/b\" { content = [] }\n")
	bad := v.Fits(t, "validate.schema.json", s.Run(t, 1, "validate", "--json").Stdout)
	if n := len(bad["diagnostics"].([]any)); n < 2 || bad["valid"] != false {
		t.Errorf("of a wrong scroll it says %v", bad)
	}
}

func TestApplyJSONFitsItsSchema(t *testing.T) {
	v := harness.NewValidator()
	s := stageEveryOp(t)
	report := harness.ReportOf(t, v, s.Run(t, 0, "apply", "--auto-approve", "--json").Stdout)
	if report["outcome"] != "settled" || report["revision"] != 2.0 {
		t.Errorf("the report says %v, revision %v", report["outcome"], report["revision"])
	}
	report = harness.ReportOf(t, v, s.Run(t, 0, "apply", "--auto-approve", "--json").Stdout)
	if report["revision"] != 2.0 || len(report["changes"].([]any)) != 0 {
		t.Errorf("a second apply reports %v", report)
	}
	report = harness.ReportOf(t, v, s.Run(t, 0, "destroy", "--auto-approve", "--json").Stdout)
	if report["outcome"] != "settled" || report["revision"] != 3.0 {
		t.Errorf("the report of destroy says %v, revision %v", report["outcome"], report["revision"])
	}
}

// applyWithFault runs apply on the stage with a fault in the system call that moves files in.
func applyWithFault(s *harness.Stage, t *testing.T, fault string) harness.Answer {
	t.Helper()
	harness.NeedStrace(t)
	bin, err := harness.Binary()
	if err != nil {
		t.Fatal(err)
	}
	args := append([]string{"-f", "-qq", "-o", "/dev/null", "-e", "trace=renameat2", "-e", "inject=renameat2:" + fault, bin, "apply", "--auto-approve", "--json"}, s.Args...)
	cmd := exec.Command("strace", args...)
	var stdout, stderr strings.Builder
	cmd.Stdout, cmd.Stderr = &stdout, &stderr
	if err := cmd.Run(); cmd.ProcessState == nil {
		t.Fatal(err)
	}
	return harness.Answer{Stdout: stdout.String(), Stderr: stderr.String(), Code: cmd.ProcessState.ExitCode()}
}

func TestAFailedLeafsReportFitsItsSchema(t *testing.T) {
	v := harness.NewValidator()
	s := harness.NewStage(t)
	s.Declare(t, everyOpBefore)
	before := treeLines(t, s.Root)
	a := applyWithFault(s, t, "error=EIO")
	if a.Code != 3 {
		t.Fatalf("exit %d, want 3\n%s%s", a.Code, a.Stdout, a.Stderr)
	}
	report := harness.ReportOf(t, v, a.Stdout)
	if report["outcome"] != "rolled_back" || !strings.Contains(a.Stdout, `"type":"failed"`) {
		t.Errorf("the report of a failed run:\n%s", a.Stdout)
	}
	sameLines(t, "after the rollback", before, treeLines(t, s.Root))
}

func TestARecoverysReportFitsItsSchema(t *testing.T) {
	v := harness.NewValidator()
	s := harness.NewStage(t)
	s.Declare(t, everyOpBefore)
	applyWithFault(s, t, "signal=SIGKILL")
	doc := v.Fits(t, "plan.schema.json", s.Run(t, 0, "plan", "--json").Stdout)
	if doc["recovers"] == nil {
		t.Error("the plan after a kill has nothing to recover")
	}
	report := harness.ReportOf(t, v, s.Run(t, 0, "apply", "--auto-approve", "--json").Stdout)
	if report["recovered"] == nil || report["outcome"] != "settled" {
		t.Errorf("the report after a kill: %v", report)
	}
}

// everyEnd has a leaf for each way in which one can end by itself, and fails twice.
const everyEnd = `
name = "web"
scroll "a" {
  file "/etc/motd" { content = "hello\n" }
}
scroll "bad" {
  policy {
    retry {
      max_attempts = 2
      base_delay   = "1ms"
    }
  }
  file "/etc/bad" { content = "bad\n" }
  check "command" {
    run = ["sh", "-c", "echo the reason >&2; echo and more >&2; exit 4"]
  }
}
scroll "kept" {
  policy {
    on_exhaust = "keep"
    retry { max_attempts = 1 }
  }
  file "/etc/kept" { content = "kept\n" }
  check "command" { run = ["false"] }
}
`

func TestTheReportOfEveryEndFitsItsSchema(t *testing.T) {
	v := harness.NewValidator()
	s := harness.NewStage(t)
	s.Declare(t, "name = \"web\"\nscroll \"a\" {\n  file \"/etc/motd\" { content = \"hello\\n\" }\n}\n")
	s.Run(t, 0, "apply", "--auto-approve")
	s.Declare(t, everyEnd)
	a := s.Run(t, 3, "apply", "--auto-approve", "--json")
	report := harness.ReportOf(t, v, a.Stdout)
	type leaf struct {
		Leaf, Outcome       string
		Attempts, Unchanged int
		Glyphs              []struct{ Key, Outcome string }
		Failures            []struct {
			Key, Cause  string
			Diagnostics []struct {
				Kind, Of string
				Lines    []string
			}
		}
	}
	var got struct {
		Outcome string
		Leaves  []leaf
	}
	text, err := json.Marshal(report)
	if err == nil {
		err = json.Unmarshal(text, &got)
	}
	if err != nil || got.Outcome != "partial" || len(got.Leaves) != 3 {
		t.Fatalf("%v: %s", err, text)
	}
	for i, want := range []string{"a settled 0 attempts 1 unchanged []", "bad rolled_back 2 attempts 0 unchanged [{file:/etc/bad rolled_back}]", "kept kept 1 attempts 0 unchanged [{file:/etc/kept applied}]"} {
		l := got.Leaves[i]
		if is := fmt.Sprintf("%s %s %d attempts %d unchanged %v", l.Leaf, l.Outcome, l.Attempts, l.Unchanged, l.Glyphs); is != want {
			t.Errorf("%s, want %s", is, want)
		}
	}
	f := got.Leaves[1].Failures[0]
	if f.Cause != "check command: run sh: exit status 4" || len(f.Diagnostics) != 1 || f.Diagnostics[0].Kind != "stderr" ||
		!slices.Equal(f.Diagnostics[0].Lines, []string{"the reason", "and more"}) {
		t.Errorf("the failure is %+v", f)
	}
	for _, event := range []string{"leaf_started", "enacting", "enacted", "checking", "retrying", "failed", "leaf_ended"} {
		if !strings.Contains(a.Stdout, fmt.Sprintf("{\"type\":%q,", event)) {
			t.Errorf("no event is %s:\n%s", event, a.Stdout)
		}
	}
}

func TestASignOfLifeFitsItsSchema(t *testing.T) {
	t.Parallel()
	s := harness.NewStage(t)
	s.Declare(t, "name = \"web\"\nfile \"/etc/a\" { content = \"a\" }\ncheck \"command\" {\n  run     = [\"sleep\", \"10.5\"]\n  timeout = \"1m\"\n}\n")
	a := s.Run(t, 0, "apply", "--auto-approve", "--json")
	harness.ReportOf(t, harness.NewValidator(), a.Stdout)
	if n := strings.Count(a.Stdout, `"type":"alive"`); n != 1 || !strings.Contains(a.Stdout, `"leaf":"web","key":"","elapsed":10,"message":"sleep 10.5"`) {
		t.Errorf("%d signs of life:\n%s", n, a.Stdout)
	}
}
