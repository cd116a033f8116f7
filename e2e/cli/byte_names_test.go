package cli

import (
	"os"
	"testing"

	"golem/e2e/internal/harness"
)

func TestABundleWithANameThatIsNotUTF8IsRefused(t *testing.T) {
	t.Parallel()
	b := harness.NewBox(t)
	b.Must(os.Mkdir(b.Dir+"/bundle", 0o755))
	b.Must(os.WriteFile(b.Dir+"/bundle/caf\xe9", nil, 0o644))
	b.Declare("process \"q\" {\n  command = [\"/bin/true\"]\n  bundle  = \"bundle\"\n}\n")
	harness.SaysAll(t, b.Want(1, "validate", b.Scroll).Stderr, `"caf\xe9" is not UTF-8`)
}

func TestANameThatIsNotUTF8SurvivesTheJournalAndAPlanFile(t *testing.T) {
	t.Parallel()
	b := harness.NewBox(t)
	found, names := b.Print(), []string{"caf\xe9", "caf\xe8"}
	b.Must(os.Mkdir(b.Dir+"/files", 0o755))
	for _, name := range names {
		b.Must(os.WriteFile(b.Dir+"/files/"+name, []byte(name), 0o644))
	}
	b.Declare(`file "copy" {
  for_each = fileset("files", "**")
  path     = "/srv/${each.key}/${each.key}"
  source   = "files/${each.key}"
}
`)
	b.Want(0, "plan", "--out", b.Dir+"/saved", b.Scroll)
	for _, way := range [][]string{{"apply", b.Dir + "/saved"}, {"apply", "--auto-approve", b.Scroll}, {"rollback", "--auto-approve"}} {
		b.Want(0, way...)
		for _, name := range names {
			if data, err := os.ReadFile(b.Tree + "/srv/" + name + "/" + name); err != nil || string(data) != name {
				t.Errorf("after %v, %q holds %q: %v", way, name, data, err)
			}
		}
		b.Want(0, "plan", "--detailed-exitcode", b.Scroll)
		b.Want(0, "state", "check")
		b.Destroy()
		b.Same("after destroy", found)
	}
	b.Must(os.Mkdir(b.Dir+"/files/d\xff", 0o755)) // fileset cannot look into it
	harness.SaysAll(t, b.Want(1, "plan", b.Scroll).Stderr, `the name "d\xff" is not UTF-8; rename it`)
}
