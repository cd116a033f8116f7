package cli

import (
	"os"
	"regexp"
	"strings"
	"testing"

	"golem/e2e/internal/harness"
)

func TestAPlanOnlyCountsTheMinorPartsOfAModule(t *testing.T) {
	t.Parallel()
	b := harness.NewBox(t)
	b.Must(os.WriteFile(b.Tree+"/etc/found", []byte("x"), 0o644))
	b.Must(os.WriteFile(b.Tree+"/etc/replaced", []byte("old"), 0o644))
	b.Write("m/main.hcl", `
data "file" "source" { path = "/etc/found" }
file "all" {
  for_each = toset(["found", "replaced", "helper"])
  path     = "/etc/${each.key}"
  content  = "x"
  diff     = "brief"
}
file "/etc/settings" { content = "y" }
check "command" { run = ["true"] }
`)
	b.Declare(`scroll "m" { source = "./m" }`)
	isShort := func(output string) {
		t.Helper()
		plan, _, _ := strings.Cut(output, "Plan:")
		harness.SaysAll(t, plan, "file:/etc/replaced change", "file:/etc/settings create", "1 new file, 1 glyph that is already correct and 1 check.")
		if regexp.MustCompile("found|helper|data.file|succeeds").MatchString(plan) {
			t.Errorf("the plan names a minor part:\n%s", plan)
		}
	}
	harness.SaysAll(t, b.Want(0, "plan", "--verbose", b.Scroll).Stdout, "file:/etc/found", "file:/etc/helper", "m/data.file.source", "true succeeds")
	isShort(b.Apply().Stdout)
	harness.SaysAll(t, b.Destroy().Stdout, "file:/etc/helper remove", "file:/etc/found forget", "file:/etc/replaced restore")
	isShort(b.Want(0, "rollback", "--auto-approve", "--to", "1", b.Scroll).Stdout)
}

func TestAChangedEnvironmentFileNamesItsVariables(t *testing.T) {
	t.Parallel()
	b := harness.NewBox(t)
	for _, c := range [][2]string{
		{`sensitive("DB=hunter-1\nPORT=1\nOLD=1\n")`, "create"},
		{`"DB=${sensitive("hunter-1")}\nPORT=2\nOLD=1\n"`, "change sets PORT (secret)"},
		{`"DB=${sensitive("hunter-1")}\nPORT=2\nexport KEY=${sensitive("a\nhunter=2")}\n"`, "change sets KEY (sensitive); removes OLD"},
		{`"DB=${sensitive("hunter-3")}\nPORT=2\n"`, "change sets DB (sensitive); removes KEY"},
		{`sensitive("DB=hunter-3\nhunter=4\n")`, "change content is secret"},
	} {
		b.Declare("file \"/etc/env\" {\nmode = \"0600\"\ncontent = " + c[0] + "\n}")
		said := b.Apply().Stdout
		harness.Says(t, said, c[1])
		harness.Hides(t, "hunter", said)
	}
}
