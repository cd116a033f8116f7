package commands_test

import (
	"os"
	"path/filepath"
	"testing"
	"time"
)

func TestTheCacheWatchesTheFileThatWasRead(t *testing.T) {
	for name, c := range map[string]struct{ dir, scroll, vars string }{
		"in a linked directory": {"current", ".", "../vars"},
		"a scroll beside it":    {"current", "../site", "../vars"},
		"through a link":        {".", "current/../site", "current/../vars"},
	} {
		t.Run(name, func(t *testing.T) {
			x := &remembered{T: t, dir: t.TempDir()}
			for _, release := range []string{"1", "2"} {
				x.write("releases/"+release+"/note", release)
				x.write("releases/"+release+"/vars", `word = "old"`)
				x.write("releases/"+release+"/site/main.hcl", "name = \"web\"\nvariable \"word\" {}\n"+
					`file "/f" { content = "${var.word} ${file("`+x.dir+`/other/../note")}" }`)
			}
			x.must(os.Mkdir(x.path("root"), 0o755))
			x.must(os.Symlink("releases/1/site", x.path("current")))
			x.must(os.Symlink("releases/1/site", x.path("other")))
			t.Chdir(x.path(c.dir))
			applies := func(want string) {
				t.Helper()
				for range 3 {
					time.Sleep(30 * time.Millisecond) // what changed just now is not remembered
					if code, out, errs := x.golem("apply", "--auto-approve", "--var-file", c.vars, c.scroll); code != 0 {
						t.Fatalf("apply: exit %d\n%s%s", code, out, errs)
					}
				}
				if got, err := os.ReadFile(x.path("root/f")); string(got) != want {
					t.Fatalf("the file has %q, want %q: %v", got, want, err)
				}
				if cached, err := filepath.Glob(x.path("journal/planroom.db.unchanged/*")); len(cached) == 0 {
					t.Fatalf("nothing is cached: %v", err)
				}
			}
			applies("old 1")
			x.write("releases/1/vars", `word = "new"`)
			applies("new 1")
			x.must(os.Remove(x.path("other")))
			x.must(os.Symlink("releases/2/site", x.path("other")))
			applies("new 2")
		})
	}
}
