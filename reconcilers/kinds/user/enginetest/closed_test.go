package enginetest

import (
	"errors"
	"os"
	"strings"
	"testing"

	"golem/reconcilers/testkit/applytest"
	"golem/scrolls"
)

// TestDisablingAndEnablingAUserSurviveAKillAtAnyPoint kills golem at each change of both steps. The next run goes back to the scroll
// from before, and must restore the host exactly.
func TestDisablingAndEnablingAUserSurviveAKillAtAnyPoint(t *testing.T) {
	if os.Geteuid() != 0 {
		t.Skip("only root gives files to others")
	}
	h := applytest.NewUserHost(t)
	defer h.Remove()
	apply := func(s *scrolls.Scroll) {
		t.Helper()
		if r, err := h.Apply(s, "run"); err != nil || r.Partial() {
			t.Fatalf("%v %+v", err, applytest.Failures(r))
		}
	}
	ada := applytest.ScrollOf(applytest.LeafOf("accounts", applytest.Glyph("user", scrolls.Attrs{"name": "ada", "groups": []any{"sudo"}, "authorized_keys": []any{applytest.LawKeyText + "ada"}})))
	apply(ada)
	const crontabs = "/var/spool/cron/crontabs"
	if err := errors.Join(
		os.MkdirAll(h.RootDir+crontabs, 0o755), os.WriteFile(h.RootDir+crontabs+"/ada", []byte("@daily true\n"), 0o600),
		os.WriteFile(h.RootDir+"/home/ada/work", []byte("hers"), 0o644), os.Chmod(h.RootDir+"/home/ada/.ssh/authorized_keys", 0o640),
	); err != nil {
		t.Fatal(err)
	}
	for _, way := range [][2]*scrolls.Scroll{{ada, nil}, {nil, ada}} {
		before, kills := printUsers(h, t), ""
		for n := 1; ; n++ {
			at := killedAt(h, t, way[1], n, "golem")
			if at == "" {
				break
			}
			kills += at + "\n"
			apply(way[0])
			sameUsers(h, t, "after a kill at "+at, before)
		}
		if !strings.Contains(kills, crontabs) {
			t.Fatalf("no kill was at the crontab:\n%s", kills)
		}
	}
	h.CheckJournal(t)
}

func TestATrailingLineBreakInAnSSHKeyIsIgnored(t *testing.T) {
	if os.Geteuid() != 0 {
		t.Skip("only root gives files to others")
	}
	h := applytest.NewUserHost(t)
	defer h.Remove()
	const key = applytest.LawKeyText + "ada"
	for i, keys := range [][]any{{key + "\n"}, {key + "\r\n", key}, {key}} {
		r, err := h.Apply(applytest.ScrollOf(applytest.LeafOf("accounts", applytest.Glyph("user", scrolls.Attrs{"name": "ada", "authorized_keys": keys}))), "run")
		if err != nil || r.Partial() || r.Plan.Empty() != (i > 0) {
			t.Fatalf("%q: %v %+v", keys, err, r)
		}
		if text, err := os.ReadFile(h.RootDir + "/home/ada/.ssh/authorized_keys"); string(text) != key+"\n" {
			t.Errorf("%q: the file has %q: %v", keys, text, err)
		}
	}
}
