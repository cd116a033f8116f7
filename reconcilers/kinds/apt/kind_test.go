package apt_test

import (
	"testing"

	"golem/reconcilers/kinds/apt"
	"golem/scrolls"
)

func TestInvalidPackageNamesAreRejected(t *testing.T) {
	for name, want := range map[string]string{
		"nginx": "", "libc6:i386": "", "g++": "", "0ad": "", "libstdc++6": "",
		"": "Name is empty", "x": "Not a package's name", "Nginx": "Not a package's name", "a b": "Not a package's name", "-q": "Not a package's name",
		"nginx=1.2": "Package name contains a version", "nginx/stable": "Package name contains a release", "nginx:": "Not an architecture", "nginx:amd64:x": "Not an architecture",
		"nginx:any": "Architecture suffix is not allowed",
	} {
		problems := apt.Kind.Check(scrolls.Attrs{"name": name})
		got := ""
		if len(problems) > 0 {
			got = problems[0].Summary
		}
		if got != want {
			t.Errorf("%q: %q, want %q", name, got, want)
		}
	}
}
