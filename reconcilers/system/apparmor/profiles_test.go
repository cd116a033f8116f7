package apparmor

import (
	"os"
	"slices"
	"testing"

	"golem/reconcilers/host"
)

func TestOnlyTheNamesThatTheParserSkipsAreNoProfileFiles(t *testing.T) {
	for name, isLoaded := range map[string]bool{
		"nginx": true, "nginx.ucf-dist": true, "nginx.dpkg-tmp": true,
		"nginx.dpkg-old": false, "nginx.rpmnew": false, "nginx.rpmsave": false, "nginx.pacnew": false, "nginx~": false, "README": false,
	} {
		if IsProfileFile(Dir+"/"+name) != isLoaded {
			t.Errorf("%s: want %v", name, isLoaded)
		}
	}
}

func TestAChildProfileIsNoTopLevelProfile(t *testing.T) {
	const text = `# a comment with a {
profile mariadbd /usr/sbin/{mariadbd,mysqld} flags=(attach_disconnected) {
  @{PROC}/@{pid}/status r, # and a }
  /tmp/#{a,b} rw,
  profile /usr/bin/dash flags=(complain) {
    #include <abstractions/base>
  }
  profile helper {
  }
}
"/opt/my tool" {
}
`
	root := t.TempDir()
	if err := os.WriteFile(root+"/profile", []byte(text), 0o644); err != nil {
		t.Fatal(err)
	}
	if got, want := namesIn(&host.Host{Root: root}, "/profile"), []string{"mariadbd", "/opt/my tool"}; !slices.Equal(got, want) {
		t.Errorf("the profiles are %q, want %q", got, want)
	}
}
