package scripts

import "testing"

func TestEachHomeIsAStateDirectoryEvenIfHomeIsASymlink(t *testing.T) {
	for _, home := range []string{"/home", "/srv/home", "/data/home"} {
		if got := stateDirOf(home+"/app/db/rows", home); got != home+"/app" {
			t.Errorf("with the homes in %s, the directory is %q", home, got)
		}
	}
}
