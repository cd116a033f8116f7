package apt_test

import (
	"context"
	"fmt"
	"os"
	"slices"
	"strings"
	"testing"

	"golem/reconcilers/host"
	"golem/reconcilers/testkit/applytest"
	"golem/reconcilers/testkit/fake"
	"golem/scrolls"
)

// tenLeaves is a host with a scroll of ten leaves, a to j, that install one package each.
type tenLeaves struct {
	*applytest.PkgHost
	scroll *scrolls.Scroll
	// calls has the command line of each run of apt-get.
	calls []string
	// before runs ahead of each call, and may fail it.
	before func(call string) error
}

func newTenLeaves(t *testing.T) *tenLeaves {
	var archive []*fake.Package
	var leaves [][]*scrolls.Glyph
	for i := range 10 {
		name := fmt.Sprint("tool", i)
		archive = append(archive, applytest.Pkg(name, "1.0"))
		leaves = append(leaves, []*scrolls.Glyph{applytest.Glyph("apt", scrolls.Attrs{"name": name})})
	}
	h := &tenLeaves{PkgHost: applytest.AptHost(t, archive), scroll: applytest.Leaves(leaves...), before: func(string) error { return nil }}
	h.Arrange = func(opened *host.Host) {
		applytest.RunByApt(opened, h.Machine)
		answer := opened.Exec
		opened.Exec = func(ctx context.Context, c host.Command) (host.Output, error) {
			if c.Argv[0] == "apt-get" {
				call := strings.Join(c.Argv, " ")
				h.calls = append(h.calls, call)
				if err := h.before(call); err != nil {
					return host.Output{Stderr: []byte(err.Error())}, &host.CommandError{Argv: c.Argv, Code: 100, Message: err.Error(), Err: err}
				}
			}
			return answer(ctx, c)
		}
	}
	return h
}

// callsWith counts the calls that have all the given texts.
func (h *tenLeaves) callsWith(texts ...string) (n int) {
	for _, call := range h.calls {
		if !slices.ContainsFunc(texts, func(text string) bool { return !strings.Contains(call, text) }) {
			n++
		}
	}
	return n
}

func TestTenLeavesOfPackagesDownloadOnceAndKeepTheirOwnTransactions(t *testing.T) {
	for name, isLocal := range map[string]bool{"a mirror": false, "a local archive": true} {
		t.Run(name, func(t *testing.T) {
			h := newTenLeaves(t)
			h.Machine.Near = isLocal
			h.MustApply(t, h.scroll)
			if len(h.calls) > 32 || h.callsWith("--download-only") != 1 {
				t.Errorf("want at most 32 runs of apt-get, and one download; got %d:\n%s", len(h.calls), strings.Join(h.calls, "\n"))
			}
			if n := h.callsWith("Dpkg::Options", "--no-remove"); n != 10 {
				t.Errorf("%d transactions ran, want one for each leaf", n)
			}
			if n := h.callsWith(" -s ", "tool9"); n != 2 {
				t.Errorf("the last transaction was simulated %d times, want once in the plan and once before it runs", n)
			}
		})
	}
}

func TestAFailedDownloadFailsOnlyItsLeaf(t *testing.T) {
	h := newTenLeaves(t)
	h.before = func(call string) error {
		if strings.Contains(call, "download") && strings.Contains(call, "tool3=") {
			return host.ErrText("E: Failed to fetch tool3  404  Not Found")
		}
		return nil
	}
	report, err := h.Apply(h.scroll, "run")
	if report == nil {
		t.Fatal(err)
	}
	const want = "a settled, b settled, c settled, d rolled_back, e settled, f settled, g settled, h settled, i settled, j settled"
	if got := applytest.OutcomesOf(report); got != want {
		t.Errorf("the leaves ended as %s", got)
	}
	applytest.Says(t, applytest.ReportText(t, report), "404")
	if n := h.callsWith("--download-only", "tool8=", "tool9="); n != 1 {
		t.Errorf("the shared download was tried %d times, want once", n)
	}
}

func TestALeafDownloadsItsOwnPackagesIfAptsCacheWasEmptied(t *testing.T) {
	h := newTenLeaves(t)
	h.before = func(call string) error {
		if strings.Contains(call, " -s ") && strings.Contains(call, "tool9") {
			return os.RemoveAll(h.RootDir + "/var/cache/apt/archives/tool9_1.0_all.deb")
		}
		return nil
	}
	h.MustApply(t, h.scroll)
	if n := h.callsWith("--download-only", "tool9="); n != 2 {
		t.Errorf("the package was downloaded %d times before its transaction, want twice", n)
	}
}

func TestNoPackageIsDownloadedAheadOfAChangeOfAptsConfiguration(t *testing.T) {
	h := newTenLeaves(t)
	proxy, leaf := applytest.FileGlyph("/etc/apt/apt.conf.d/proxy", "// a proxy\n"), h.scroll.Leaves[5]
	proxy.Leaf = leaf.Path
	leaf.Glyphs = slices.Insert(leaf.Glyphs, 0, proxy)
	h.MustApply(t, h.scroll)
	before, after := h.callsWith("--download-only", "tool0=", "tool4="), h.callsWith("--download-only", "tool5=", "tool9=")
	if before != 1 || after != 1 || h.callsWith("--download-only") != 2 {
		t.Errorf("want one download before the change, and one after it:\n%s", strings.Join(h.calls, "\n"))
	}
}
