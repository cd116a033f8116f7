package packages

import (
	"net/http"
	"slices"
	"strings"
	"testing"

	"golem/e2e/internal/machine"
)

// The host is set up like a cloud image: a signed archive behind a list of mirrors, compressed lists, and a default release.
func TestOnlyThePlanOfAnInstallationLoadsAllLists(t *testing.T) {
	t.Parallel()
	m := machine.Boot(t)
	key, _ := m.SignedRepo("/srv/signed", machine.Package{Name: "app", Depends: "app-lib"}, machine.Package{Name: "app-lib"})
	archive := m.LoopbackServer(http.FileServer(http.Dir(m.Inside("/srv/signed"))).ServeHTTP)
	archive.Start()
	m.Write("/etc/apt/own.asc", key)
	m.Write("/etc/apt/mirrors", archive.URL+"\n")
	m.Write("/etc/apt/sources.list.d/own.list", "deb [signed-by=/etc/apt/own.asc] mirror+file:/etc/apt/mirrors ./\n")
	m.Must("apt-get", "update")
	m.Sh("cd /var/lib/apt/lists; gzip _etc_apt_mirrors_._Packages; echo 'Suite: own' >_srv_repo_._Release")
	m.Write("/etc/apt/apt.conf.d/80release", "APT::Default-Release \"own\";\n")
	calls := counted(m, "apt-get", "apt-cache", "apt-mark")
	found := m.Print()
	check := func(run string, want ...string) {
		t.Helper()
		var got []string
		for _, call := range calls() {
			words := strings.Fields(call)
			verbs := []string{"policy", "-s", "--download-only", "install", "purge", "auto"}
			verb := slices.IndexFunc(words, func(word string) bool { return slices.Contains(verbs, word) })
			switch {
			case verb < 0:
				got = append(got, call)
			case strings.Contains(call, "Dir::Etc::sourcelist=/dev/null"):
				got = append(got, words[verb]+" without lists")
			case strings.Contains(call, "Dir::State::lists="):
				got = append(got, words[verb]+" on an excerpt")
			default:
				got = append(got, words[verb])
			}
		}
		if !slices.Equal(got, want) {
			t.Errorf("%s calls\n%q, and not\n%q", run, got, want)
		}
	}
	m.Declare("apt \"app\" {}\n")
	calls()
	m.Apply()
	check("an apply", "policy", "-s", "--download-only on an excerpt", "install on an excerpt", "auto without lists")
	m.Destroy()
	check("a destroy", "-s without lists", "-s without lists", "install without lists", "-s without lists", "install without lists")
	m.Same("after the destroy", found)
}
