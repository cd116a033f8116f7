package modules

import (
	"strings"
	"testing"

	"golem/e2e/internal/harness"
	"golem/e2e/internal/machine"
)

func TestNoLinkPublishesTheFilesOfAnotherApplication(t *testing.T) {
	t.Parallel()
	h := &appHost{Machine: machine.Boot(t), path: "/release"}
	const other = "/opt/app/wiki/current/code"
	commit(h.Machine, "/srv/repo/wiki", map[string]string{"text": "a secret"})
	h.above = use(h.Machine, "wiki", "app", `name = "wiki"`, `repository = "/srv/repo/wiki"`)
	for _, dir := range []string{shopRepository + "/lib", shopRepository + "/data/files", "/usr/share/library", "/srv/manuals"} {
		h.Write(dir+"/text", "for everybody")
	}
	h.Sh("cd " + shopRepository + "; other=" + other + `; mkdir public assets
ln -s $other out; ln -s $other lib/out; ln -s text lib/alias; ln -s ../lib ../data/files /usr/share/library public
ln -s ../lib $other/text assets; ln -s $other/text /opt ../out public; ln -s ../data/hop public`)
	declare := func(assets string) {
		h.declare(fromGit, `static = { "/" = "public", "/assets/" = "`+assets+`", "/data/" = "data/files" }`,
			`shared = { data = "/var/lib/shop-shared/data", "public/manuals" = "/srv/manuals" }`,
			`build = [["sh", "-ec", "ln -s `+other+` public/built; ln -sfT $PWD/lib data/hop"]]`)
	}
	wantHidden := func(paths ...string) {
		h.T.Helper()
		for _, path := range paths {
			if answer := h.get(path); !strings.HasPrefix(answer, "HTTP/1.1 40") {
				h.T.Errorf("%s is served:\n%s", path, answer)
			}
		}
	}
	declare("assets")
	h.release()
	h.release() // takes over the static files of the first
	h.rule("links to its own files and to Debian's are served", func(t *testing.T) {
		for _, path := range []string{"/lib/alias", "/assets/lib/alias", "/files/text", "/data/text", "/library/text", "/manuals/text"} {
			harness.Says(t, h.get(path), "for everybody")
		}
	})
	h.rule("links of the repository and of the build", func(*testing.T) {
		wantHidden("/text", "/out/text", "/lib/out/text", other+"/text", "/built/text", "/assets/text", "/assets/lib/out/text")
	})
	h.rule("shared data that becomes a link later", func(t *testing.T) {
		h.Must("shop-run", "sh", "-ec", "cd data; rm -r files hop; ln -s $0 files; ln -s $0 hop", other)
		wantHidden("/files/text", "/data/text")
		harness.Says(t, h.get("/hop/text"), "for everybody")
	})
	h.rule("a static directory that is a link", func(*testing.T) {
		declare("out")
		h.fails("the static directory out leaves the code")
	})
}
