package selfcopy

import (
	"os"
	"path/filepath"
	"testing"
)

func install(t *testing.T, lib, user, version string) Copy {
	t.Helper()
	self := filepath.Join(t.TempDir(), "golem")
	if err := os.WriteFile(self, []byte(version), 0o755); err != nil {
		t.Fatal(err)
	}
	c := copyIn(lib, user, version, self)
	if c.Check() == nil {
		t.Errorf("%s has golem %s before it is installed", user, version)
	}
	if err := c.Install(); err != nil {
		t.Fatal(err)
	}
	if err := c.Check(); err != nil {
		t.Error(err)
	}
	return c
}

func isShared(t *testing.T, a, b Copy) bool {
	t.Helper()
	first, err := os.Stat(a.dir + "/golem")
	second, otherErr := os.Stat(b.dir + "/golem")
	if err != nil || otherErr != nil {
		t.Fatal(err, otherErr)
	}
	return os.SameFile(first, second)
}

func TestModulesShareOneGolemWhichOutlastsEachOfThem(t *testing.T) {
	lib := t.TempDir()
	restic, shop := install(t, lib, "restic", "1.4.0+abc"), install(t, lib, "postgresql-shop", "1.4.0+def")
	if !isShared(t, restic, shop) {
		t.Error("each module has a golem of its own")
	}
	os.RemoveAll(restic.dir)
	if err := shop.Check(); err != nil {
		t.Error(err)
	}
}

func TestANewerGolemReplacesAnOlderOneButNotTheReverse(t *testing.T) {
	lib := t.TempDir()
	old := install(t, lib, "restic", "1.4.0")
	shop := install(t, lib, "postgresql-shop", "1.5.0")
	if isShared(t, old, shop) {
		t.Error("a module got an older golem than it needs")
	}
	if !isShared(t, install(t, lib, "restic", "1.5.0"), shop) {
		t.Error("two golems stay after both modules are updated")
	}
	if err := old.Check(); err != nil {
		t.Errorf("an older golem would replace the newer one: %v", err)
	}
}

func TestTheCopyOfAGolemWithoutTheModulesCommandsIsNotShared(t *testing.T) {
	lib := t.TempDir()
	released := install(t, lib, "restic", "1.3.0")
	os.WriteFile(released.dir+"/version", []byte("1.3.0\n"), 0o600) // as that release writes it
	if isShared(t, released, install(t, lib, "mariadb-blog", "1.3.0")) || released.Check() == nil {
		t.Error("the released copy counts as new enough")
	}
}
