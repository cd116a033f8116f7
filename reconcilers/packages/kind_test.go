package packages_test

import (
	"testing"

	"golem/reconcilers/packages"
	"golem/scrolls"
)

func TestInvalidPackageNamesAreRejected(t *testing.T) {
	for name, want := range map[string]string{
		"nginx": "", "libc6:i386": "", "g++": "", "0ad": "", "libstdc++6": "",
		"": "Name is empty", "x": "Not a package's name", "Nginx": "Not a package's name", "a b": "Not a package's name", "-q": "Not a package's name",
		"nginx=1.2": "Version in the name", "nginx/stable": "Release in the name", "nginx:": "Not an architecture", "nginx:amd64:x": "Not an architecture",
		"nginx:any": "Not an architecture of its own",
	} {
		problems := packages.Kind.Check(scrolls.Attrs{"name": name})
		got := ""
		if len(problems) > 0 {
			got = problems[0].Summary
		}
		if got != want {
			t.Errorf("%q: %q, want %q", name, got, want)
		}
	}
}
