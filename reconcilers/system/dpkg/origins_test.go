package dpkg

import "testing"

func TestLinearSearchAndIndexFindTheSamePackageForAPath(t *testing.T) {
	o := must(ReadOrigins(hostWith(t, sampleFiles)))
	for range fewSearches {
		for at, want := range map[string]string{
			"/bin/tool": "tool", "/lib/a.so": "lib2.0", "/opt/theirs.orig": "tool", "/opt/theirs": "",
			"/opt/own": "tool", "/opt/own.lib": "lib2.0", "/bin/too": "",
		} {
			equal(t, "the package of "+at, must(o.Of(at)).Package, want)
		}
	}
	if o.listed == nil {
		t.Error("no lookup used the index")
	}
}
