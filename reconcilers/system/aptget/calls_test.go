package aptget

import (
	"errors"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"

	"golem/reconcilers/host"
	"golem/reconcilers/port"
	"golem/reconcilers/system/dpkg"
	"golem/reconcilers/testkit/fake"
	"golem/reconcilers/testkit/laws"
)

// A script stands in for apt-get on a host where a and b are installed. It names a call by its verb and its lists.
type script struct {
	Client
	t       *testing.T
	answers map[string]fake.Answer
	calls   []string
	shown   string // the description of the last call
}

func newScript(t *testing.T, answers map[string]fake.Answer) *script {
	h, err := host.OpenHost(t.TempDir())
	if err != nil {
		t.Fatal(err)
	}
	w := port.NewWorld(h, nil)
	t.Cleanup(func() { w.Close(); h.Close() })
	run := func(c host.Command) (host.Output, error) { return h.Do(t.Context(), c) }
	s := &script{Client: New(t.Context(), w, run), t: t, answers: answers}
	h.Scratch = filepath.Join(h.Root, "scratch")
	laws.Programs(h, s.answer)
	s.write(dpkg.StatusFile, "first")
	s.write(ListsDir+"/x_Packages", "Package: new\n\nPackage: other\n")
	return s
}

func (s *script) write(name, text string) {
	file := filepath.Join(s.w.Host.Root, name)
	if err := errors.Join(os.MkdirAll(filepath.Dir(file), 0o755), os.WriteFile(file, []byte(text), 0o644)); err != nil {
		s.t.Fatal(err)
	}
}

func (s *script) answer(c host.Command) (fake.Answer, bool, error) {
	if c.Argv[0] == "dpkg-query" {
		var out string
		for name, status := range map[string]string{"dpkg": "installed", "a": "installed", "b": "installed", "old": "config-files"} {
			out += name + "\x1famd64\x1f1\x1finstall ok " + status + strings.Repeat("\x1f", 10) + "\x1e"
		}
		return fake.Answer{Out: out}, true, nil
	}
	isVerb := func(word string) bool {
		return slices.Contains([]string{"-s", "--download-only", "install", "purge"}, word)
	}
	call, line := c.Argv[slices.IndexFunc(c.Argv, isVerb)], strings.Join(c.Argv, " ")
	switch {
	case strings.Contains(line, "sourcelist=/dev/null"):
		call += " none"
	case strings.Contains(line, "Dir::State::lists="):
		call += " excerpt"
	default:
		call += " all"
	}
	s.calls, s.shown = append(s.calls, call), c.Description
	return s.answers[call], true, nil
}

func (s *script) check(err error, want string) {
	s.t.Helper()
	if got := strings.Join(s.calls, ", "); err != nil || got != want {
		s.t.Errorf("the calls are %q, and not %q; the error is %v", got, want, err)
	}
}

var refused = fake.Answer{Code: 100, Err: "E: Unable to correct problems"}

func TestARemovalUsesPackageListsOnlyIfItAffectsOtherPackages(t *testing.T) {
	const withLists = "-s none, -s all, purge all"
	for name, c := range map[string]struct {
		simulated fake.Answer
		want      string
	}{
		"exact":            {fake.Answer{Out: "Remv a [1]\n"}, "-s none, purge none"},
		"one more package": {fake.Answer{Out: "Remv b [1]\nRemv a [1]\n"}, withLists},
		"another package":  {fake.Answer{Out: "Remv b [1]\n"}, withLists},
		"nothing":          {fake.Answer{}, withLists},
		"a refusal":        {refused, "-s none, -s all, -s none, purge all"},
	} {
		t.Run(name, func(t *testing.T) {
			s := newScript(t, map[string]fake.Answer{"-s none": c.simulated})
			_, err := s.SimulateRemoval(&dpkg.Database{}, nil, []string{"a"})
			s.check(errors.Join(err, s.Purge(nil, []string{"a", "old"})), c.want)
		})
	}
}

func TestTheProgressOfARemovalSaysRemoving(t *testing.T) {
	for want, names := range map[string][]string{"removing a": {"a"}, "removing 2 packages": {"a", "b"}} {
		for _, simulated := range []fake.Answer{refused, {Out: "Remv " + strings.Join(names, " [1]\nRemv ") + " [1]\n"}} {
			s := newScript(t, map[string]fake.Answer{"-s none": simulated})
			if err := s.Remove(nil, names); err != nil || s.shown != want {
				t.Errorf("the progress line says %q, and not %q; the error is %v", s.shown, want, err)
			}
		}
	}
}

func TestARemovalIsSimulatedAgainAfterTheStatusFileChanges(t *testing.T) {
	s := newScript(t, map[string]fake.Answer{"-s none": {Out: "Remv a [1]\n"}})
	_, err := s.SimulateRemoval(&dpkg.Database{}, nil, []string{"a"})
	s.write(dpkg.StatusFile, "b depends on a")
	s.answers["-s none"] = fake.Answer{Out: "Remv b [1]\nRemv a [1]\n"}
	s.check(errors.Join(err, s.Remove(nil, []string{"a"})), "-s none, -s none, install all")
}

func TestARemovalUsesPackageListsAfterWaitingForALock(t *testing.T) {
	s := newScript(t, map[string]fake.Answer{"purge none": {Code: 100, Err: "E: Could not get lock /var/lib/dpkg/lock-frontend"}})
	s.check(s.Purge(nil, []string{"old"}), "-s none, purge none, purge all")
}

// A killed dpkg can leave a package "reinstreq config-files", and then apt looks for it in its lists.
func TestAPurgeUsesPackageListsIfAptFailsWithoutThem(t *testing.T) {
	s := newScript(t, map[string]fake.Answer{"-s none": refused})
	s.check(s.Purge(nil, []string{"old"}), "-s none, purge all")
}

func TestAnInstallReusesFilteredListsOnlyIfNothingChangedSinceTheDownload(t *testing.T) {
	const thenAll = "--download-only excerpt, install all"
	for name, c := range map[string]struct {
		flag, changed, installs string
		download                fake.Answer
		want                    string
	}{
		"as downloaded":   {flag: NoRemove, installs: "new=1", want: "--download-only excerpt, install excerpt"},
		"another version": {flag: NoRemove, installs: "new=2", want: thenAll},
		"dpkg has worked": {flag: NoRemove, installs: "new=1", changed: dpkg.StatusFile, want: thenAll},
		"new lists":       {flag: NoRemove, installs: "new=1", changed: ListsDir + "/x_Packages", want: thenAll},
		"it may remove":   {flag: NoRecommends, installs: "new=1", want: "--download-only all, install all"},
		"apt refuses": {
			flag: NoRemove, installs: "new=1", download: refused, want: "--download-only excerpt, --download-only all, install all",
		},
	} {
		t.Run(name, func(t *testing.T) {
			s := newScript(t, map[string]fake.Answer{"--download-only excerpt": c.download})
			err := s.Prefetch([]string{c.flag}, []string{"new=1"})
			if c.changed != "" {
				s.write(c.changed, "changed")
			}
			s.check(errors.Join(err, s.Install([]string{c.flag}, []string{c.installs})), c.want)
		})
	}
}

func TestAFilteredListKeepsAllVersionsOfOnlyTheRequestedPackages(t *testing.T) {
	const list = "Package: a\nVersion: 1\n\nPackage: ab\nDescription: x\n Package: a\n\n\nVersion: 2\nPackage: a\n\nPackage: b"
	const want = "Package: a\nVersion: 1\n\nVersion: 2\nPackage: a\n\nPackage: b\n\n"
	for size := 1; size <= len(list); size++ {
		filter := &paragraphFilter{names: map[string]bool{"a": true, "b": true}}
		for chunk := range slices.Chunk([]byte(list), size) {
			filter.Write(chunk)
		}
		filter.take(filter.rest)
		if string(filter.kept) != want {
			t.Fatalf("in writes of %d bytes, the excerpt is %q", size, filter.kept)
		}
	}
}
