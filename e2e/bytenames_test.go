package e2e

import (
	"os"
	"testing"
)

func TestABundleWithANameThatIsNotUTF8IsRefused(t *testing.T) {
	t.Parallel()
	b := newBox(t)
	b.must(os.Mkdir(b.dir+"/bundle", 0o755))
	b.must(os.WriteFile(b.dir+"/bundle/caf\xe9", nil, 0o644))
	b.declare("process \"q\" {\n  command = [\"/bin/true\"]\n  bundle  = \"bundle\"\n}\n")
	saysAll(t, b.want(1, "validate", b.scroll).stderr, `"caf\xe9" is not UTF-8`)
}

func TestANameThatIsNotUTF8SurvivesTheJournalAndAPlanFile(t *testing.T) {
	t.Parallel()
	b := newBox(t)
	found, names := b.print(), []string{"caf\xe9", "caf\xe8"}
	b.must(os.Mkdir(b.dir+"/files", 0o755))
	for _, name := range names {
		b.must(os.WriteFile(b.dir+"/files/"+name, []byte(name), 0o644))
	}
	b.declare(`file "copy" {
  for_each = fileset("files", "**")
  path     = "/srv/${each.key}/${each.key}"
  source   = "files/${each.key}"
}
`)
	b.want(0, "plan", "--out", b.dir+"/saved", b.scroll)
	for _, way := range [][]string{{"apply", b.dir + "/saved"}, {"apply", "--auto-approve", b.scroll}, {"rollback", "--auto-approve"}} {
		b.want(0, way...)
		for _, name := range names {
			if data, err := os.ReadFile(b.tree + "/srv/" + name + "/" + name); err != nil || string(data) != name {
				t.Errorf("after %v, %q holds %q: %v", way, name, data, err)
			}
		}
		b.want(0, "plan", "--detailed-exitcode", b.scroll)
		b.want(0, "state", "check")
		b.destroy()
		b.same("after destroy", found)
	}
	b.must(os.Mkdir(b.dir+"/files/d\xff", 0o755)) // fileset cannot look into it
	saysAll(t, b.want(1, "plan", b.scroll).stderr, `the name "d\xff" is not UTF-8; rename it`)
}
