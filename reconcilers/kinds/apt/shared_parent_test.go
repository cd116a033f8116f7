package apt_test

import (
	"fmt"
	"os"
	"slices"
	"strings"
	"testing"
	"time"

	"golem/reconcilers/testkit/applytest"
	"golem/reconcilers/testkit/fake"
	"golem/scrolls"
)

// A suiteCase is a life of the packages suite-a and suite-b, which have their files in DIR/a and DIR/b, and a destroy.
type suiteCase struct {
	dir  string
	file string // of no package, relative to dir
	// origin is how that file came about: by "hand"; by hand and "edited" by a line; "begun" by a line and continued by hand; or
	// "older" than the packages, and edited by a line.
	origin string
	order  string // of the leaves at the destroy: a, b, and l for the line
	purges bool
}

func suitePackage(dir, name string) *fake.Package {
	p := applytest.Pkg("suite-"+name, "1.0")
	p.Conffiles = map[string]string{dir + "/" + name + "/main.conf": "shipped\n"}
	p.Postrm = "#!/bin/sh\n"
	return p
}

func (c suiteCase) scroll(order string) *scrolls.Scroll {
	var leaves []*scrolls.Leaf
	for _, name := range strings.Split(order, "") {
		attrs := scrolls.Attrs{"name": "suite-" + name}
		if c.purges {
			attrs["purge"] = "true"
		}
		if name != "l" {
			leaves = append(leaves, applytest.LeafOf(name, applytest.Glyph("apt", attrs)))
		} else if c.origin != "hand" {
			leaves = append(leaves, applytest.LeafOf(name, applytest.LineGlyph(c.dir+"/"+c.file, "by golem")))
		}
	}
	return applytest.ScrollOf(leaves...)
}

// live returns the packages that the destroy has purged, and its plan.
func (c suiteCase) live(t *testing.T) (purged, said string) {
	h, file := watchedHost(t, suitePackage(c.dir, "a"), suitePackage(c.dir, "b")), c.dir+"/"+c.file
	if c.origin == "older" {
		h.WriteFile(t, file, "by hand\n")
		if err := os.Chtimes(h.RootDir+file, time.Time{}, time.Unix(1e9, 0)); err != nil {
			t.Fatal(err)
		}
	}
	h.MustApply(t, c.scroll("ab"))
	if c.origin == "hand" || c.origin == "edited" {
		h.WriteFile(t, file, "by hand\n")
	}
	h.MustApply(t, c.scroll(c.order))
	if c.origin == "begun" {
		h.WriteFile(t, file, "by golem\nby hand\n")
	}
	p, _, err := h.Planned(nil, "run")
	if err != nil {
		t.Fatal(err)
	}
	said = strings.Join(strings.Fields(applytest.PlanText(t, p)), " ")
	h.MustApply(t, nil)
	after := h.Print(t)
	for _, change := range p.Changes() {
		name, isPackage := strings.CutPrefix(string(change.Key), "apt:suite-")
		if !isPackage {
			continue
		}
		_, isKnown := after["package suite-"+name]
		if promised := strings.Contains(change.Reason, "removes its configuration too"); promised == isKnown {
			t.Errorf("%s is %q after this plan: %s", name, after["package suite-"+name], said)
		}
		if !isKnown {
			purged += name
		}
	}
	text, _ := os.ReadFile(h.RootDir + file) // a missing file has no text
	if stays := string(text) == "by hand\n"; stays == strings.Contains(said, "its data goes to the backups") {
		t.Errorf("the file has %q after this plan: %s", text, said)
	}
	letters := []byte(purged)
	slices.Sort(letters)
	return string(letters), said
}

func TestPackagesThatShareADirectoryArePurgedAsThePlanSays(t *testing.T) {
	for _, dir := range []string{"/etc/suite", "/var/lib/suite"} {
		for _, file := range []string{"site.conf", "a/site.conf"} {
			for _, origin := range []string{"hand", "edited", "begun", "older"} {
				for _, order := range []string{"abl", "bal", "lab"} {
					for _, purges := range []bool{false, true} {
						c := suiteCase{dir, file, origin, order, purges}
						t.Run(strings.ReplaceAll(fmt.Sprint(c), "/", "-"), func(t *testing.T) {
							purged, said := c.live(t)
							isInSharedParent := dir == "/etc/suite" && file == "site.conf"
							if isInSharedParent && (purged != "ab" || strings.Contains(said, "Data that stays")) {
								t.Errorf("only %q are purged, or the parent counts as data: %s", purged, said)
							}
							if isData := !isInSharedParent && origin == "hand" && !purges; isData && strings.Contains(purged, "a") {
								t.Errorf("a is purged in spite of its data: %s", said)
							}
						})
					}
				}
			}
		}
	}
}
