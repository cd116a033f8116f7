package manual

import (
	"os"
	"path/filepath"
	"strings"
	"testing"

	"golem/e2e/internal/harness"
)

func TestTheTemplatesPageWorksAsWritten(t *testing.T) {
	t.Parallel()
	page, b := openPage(t, "../../docs/templates.md"), harness.NewBox(t)
	apply := func() os.FileInfo {
		const conf = "tree/etc/nginx/conf.d/shop.conf"
		if a := b.Want(0, "apply", "--auto-approve", "web"); strings.Contains(a.Stdout, "Warnings") {
			t.Errorf("the page's scroll gets a warning:\n%s", a.Stdout)
		}
		if got := b.Read(conf); got != page.snippet("result") {
			t.Errorf("the template gives:\n%s", got)
		}
		st, err := os.Stat(filepath.Join(b.Dir, conf))
		b.Must(err)
		return st
	}
	b.Write("web/upstream.conf.tftpl", page.snippet("template"))
	b.Write("web/main.hcl", page.snippet("render"))
	harness.Says(t, b.Want(0, "plan", "web").Stdout, "server 127.0.0.1:8001;")
	before := apply()

	b.Write("web/modules/upstream/main.hcl", page.snippet("module"))
	b.Must(os.Rename(b.Dir+"/web/upstream.conf.tftpl", b.Dir+"/web/modules/upstream/upstream.conf.tftpl"))
	b.Write("web/main.hcl", page.snippet("call"))
	if !os.SameFile(before, apply()) {
		t.Error("the move into a module rewrote the file")
	}
	harness.Says(t, b.Read("tree/etc/nginx/snippets/shop.conf"), "proxy_pass http://shop;")

	b.Write("web/main.hcl", strings.Replace(page.snippet("call"), "size", "szie", 1))
	harness.Says(t, b.Want(1, "validate", "web").Stderr, `Write this as its name: size`)
}
