package enginetest

import (
	"fmt"
	"regexp"
	"testing"

	"golem/reconcilers/testkit/applytest"
)

// newBytes returns the size of the listings in the record of /srv/app that known lacks, and how many listings the record has.
func (s *site) newBytes(known map[string]bool) (size, listings int) {
	journal := s.Reader(s.t)
	defer journal.Close()
	hashes := regexp.MustCompile(`[0-9a-f]{64}`).FindAllString(string(s.Snapshot(s.t).Records["tree:/srv/app"].After), -1)
	for _, hash := range hashes {
		data, err := journal.ReadBlob(hash)
		if err != nil {
			s.t.Fatal(err)
		}
		if !known[hash] {
			size, known[hash] = size+len(data), true
		}
	}
	return size, len(hashes)
}

func TestARunStoresOnlyThePathsThatChanged(t *testing.T) {
	const files, runs = "seq -f f%g 800 | xargs touch; chown 5:6 f1*", 12
	s, twin, known := newSite(t, files), newSite(t, files), map[string]bool{}
	s.apply(app)
	whole, _ := s.newBytes(known)
	for i := 1; i <= runs; i++ {
		// A file comes, one goes, and one gets a successor. The one that went before comes back with the values that golem sets.
		life := fmt.Sprintf("touch new%d g; rm f1%[1]d; chown 3%[1]d new%[1]d g; mv g f2%[1]d; install -o 1001 -g 1002 -m 640 /dev/null f1%d", i, i-1)
		if i == 1 {
			life += "; rm f10"
		}
		s.sh(life)
		twin.sh(life)
		s.MustApply(t, s.scroll(app))
		if size, listings := s.newBytes(known); size > whole/3 || listings > 5 {
			t.Fatalf("run %d stores %d bytes of %d, and its record has %d listings", i, size, whole, listings)
		}
	}
	s.destroy()
	if diff := applytest.Compare(twin.Fingerprint(t, false), s.Fingerprint(t, false)); diff != "" {
		t.Errorf("the host is not its twin:\n%s", diff)
	}
}

func TestRecursiveIsRefusedOnTheTargetOfALinkedSystemDirectory(t *testing.T) {
	for _, target := range []string{"/srv/app", "/srv/app/in"} {
		s := newSite(t, "ln -s "+target+" ../../home")
		_, err := s.Apply(s.scroll(app), "run")
		applytest.Says(t, fmt.Sprint(err), "/home, a directory that the system needs, is a link to "+target)
	}
	newSite(t, "ln -s /srv ../../home").apply(app)
}
