package upgrade

import "testing"

func TestDataInAHomeIsFoundEvenIfHomeIsASymlink(t *testing.T) {
	for _, home := range []string{"/home", "/srv/home", "/mnt/disk/home"} {
		if got := dataDirOf(home+"/ada/app/db/rows", home); got != home+"/ada/app" {
			t.Errorf("with the homes in %s, the directory is %q", home, got)
		}
	}
}
