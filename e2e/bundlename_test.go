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
