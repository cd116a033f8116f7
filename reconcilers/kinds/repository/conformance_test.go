package repository

import (
	"bytes"
	"fmt"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"sync"
	"testing"

	"github.com/ProtonMail/go-crypto/openpgp"
	"github.com/ProtonMail/go-crypto/openpgp/armor"
	"pgregory.net/rapid"

	"golem/reconcilers/host"
	"golem/reconcilers/kinds/file"
	"golem/reconcilers/port"
	"golem/reconcilers/system/aptget"
	"golem/reconcilers/testkit/fake"
	"golem/reconcilers/testkit/laws"
	"golem/scrolls"
)

// newKey makes a key as its owner publishes it, with its fingerprint.
var newKey = sync.OnceValues(func() (text, fingerprint string) {
	owner, err := openpgp.NewEntity("Archive", "", "archive@localhost", nil)
	var out bytes.Buffer
	if err == nil {
		w, _ := armor.Encode(&out, openpgp.PublicKeyType, map[string]string{"Comment": "of a test"})
		_ = owner.Serialize(w)
		err = w.Close()
	}
	if err != nil {
		panic(err)
	}
	return out.String() + "\n", fmt.Sprintf("%X", owner.PrimaryKey.Fingerprint)
})

func TestConformance(t *testing.T) {
	key, _ := newKey()
	laws.Run(t, laws.Subject{
		Type: Type(), Sweepers: []*port.ResourceType{file.Type()}, Lost: []string{aptget.SourcesDir, keysDir}, InMemory: true,
		Drift: func(b *laws.Bench) string {
			if b.Glyph.Attrs["key"] != nil && b.OneOf("the source", "the key") == "the key" {
				b.Must(os.RemoveAll(b.Root + keysDir))
				return ""
			}
			b.EditByHand(sourceFile("tools"), "main", "by-hand")
			return "by-hand"
		},
		Samples: map[string]func(t *rapid.T) scrolls.Attrs{
			"repository": func(t *rapid.T) scrolls.Attrs {
				a := scrolls.Attrs{"name": "tools", "url": "https://example.org/apt", "suites": []any{"stable"}, "components": []any{"main"}}
				if rapid.Bool().Draw(t, "key") {
					a["key"] = key
				}
				return a
			},
		},
		Host: func(b *laws.Bench) func() string {
			b.Must(os.MkdirAll(b.Root+aptget.ListsDir, 0o755))
			if rapid.Bool().Draw(b.T, "found") {
				b.Must(os.MkdirAll(b.Root+aptget.SourcesDir, 0o755))
				b.Must(os.WriteFile(b.Root+sourceFile("tools"), []byte("Types: deb\nURIs: https://old.example.org\nSuites: ./\n"), 0o600))
				b.Must(os.WriteFile(b.Root+aptget.ListsDir+"/old.example.org_._Packages", nil, 0o600))
			}
			laws.Programs(b.World.Host, func(c host.Command) (fake.Answer, bool, error) {
				words := strings.Join(c.Argv, " ")
				if strings.Contains(words, "update") && !strings.Contains(words, "Dir::State::lists") {
					text, err := os.ReadFile(b.Root + sourceFile("tools"))
					b.Must(err)
					name := map[bool]string{true: "example.org_apt_dists_stable_InRelease", false: "old.example.org_._Packages"}[bytes.Contains(text, []byte("stable"))]
					if at := filepath.Join(b.Root, aptget.ListsDir, name); !exists(at) {
						b.Must(os.WriteFile(at, nil, 0o600))
					}
				}
				return fake.Answer{}, c.Argv[0] == "apt-get", nil
			})
			return func() string { // lists are a cache: their times are their own
				lines := strings.SplitAfter(b.PrintFiles(), "\n")
				for i, line := range lines {
					if strings.HasPrefix(line, aptget.ListsDir+"/") {
						lines[i] = strings.Fields(line)[0]
					}
				}
				return strings.Join(lines, "")
			}
		},
	})
}

func exists(file string) bool {
	_, err := os.Stat(file)
	return err == nil
}

func TestAKeyMustBeValidAndMatchItsFingerprint(t *testing.T) {
	key, fingerprint := newKey()
	spaced := fingerprint[:20] + "  " + strings.ToLower(fingerprint[20:])
	for name, c := range map[string]struct {
		key, fingerprint, says string
	}{
		"right": {key, fingerprint, ""}, "spaced": {key, spaced, ""}, "not asked": {key, "", ""},
		"another":      {key, strings.Repeat("AB", 20), "The key has " + fingerprint},
		"two keys":     {key + key, fingerprint, "The key has " + fingerprint + " and " + fingerprint},
		"cut":          {key[:len(key)/2], "", "It is cut off"},
		"damaged":      {strings.Replace(key, "\n\n", "\n\nAAAA", 1), "", "It is damaged"},
		"no key":       {"", fingerprint, "Write the key, too"},
		"not armoured": {"\x99\x01", "", "It is not written as text"},
	} {
		a := scrolls.Attrs{"name": "tools", "url": "https://example.org/apt", "suites": []any{"./"}}
		if c.key != "" {
			a["key"] = c.key
		}
		if c.fingerprint != "" {
			a["fingerprint"] = c.fingerprint
		}
		problems := check(a)
		if (len(problems) == 0) != (c.says == "") || c.says != "" && !slices.ContainsFunc(problems, func(p scrolls.Problem) bool { return strings.Contains(p.Detail, c.says) }) {
			t.Errorf("%s: %+v", name, problems)
		}
	}
}

func TestAptListFilesAreMatchedToTheirRepositoryByFileName(t *testing.T) {
	for _, c := range []struct {
		url, suite, name string
		own              bool
	}{
		{"https://download.docker.com/linux/debian/", "bookworm", "download.docker.com_linux_debian_dists_bookworm_InRelease", true},
		{"https://download.docker.com/linux/debian/", "bookworm", "download.docker.com_linux_debian_dists_bookworm-test_InRelease", false},
		{"file:/srv/my_repo", "./", "_srv_my%5frepo_._Packages", true},
		{"https://pkgs.k8s.io/core:/stable:/v1.30/deb/", "/", "pkgs.k8s.io_core:_stable:_v1.30_deb_Packages.lz4", true},
		{"https://example.org/deb/", "/", "example.org_deb_other_Packages", false},
		{"http://bob:pw@example.org:8080/~a=b", "c++/", "example.org:8080_%7ea%3db_c%252b%252b_InRelease", true},
		{"http://[::1]/deb", "$(ARCH)/", "::1_deb_amd64_Packages", true},
	} {
		if own := listNames(argumentsOf(scrolls.Attrs{"url": c.url, "suites": []any{c.suite}})).MatchString(location(c.name)); own != c.own {
			t.Errorf("%s %s has %s: %v, want %v", c.url, c.suite, c.name, own, c.own)
		}
	}
}
