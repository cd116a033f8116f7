package enginetest

import (
	"errors"
	"fmt"
	"maps"
	"os"
	"strings"
	"testing"

	"golem/plan"
	"golem/reconcilers/testkit/applytest"
	"golem/scrolls"
)

// adaWith returns a scroll with a user who has an SSH key.
func adaWith(more scrolls.Attrs) *scrolls.Scroll {
	attrs := scrolls.Attrs{"name": "ada", "authorized_keys": []any{applytest.LawKeyText + "ada"}}
	maps.Copy(attrs, more)
	return applytest.ScrollOf(applytest.LeafOf("accounts", applytest.Glyph("user", attrs)))
}

func rootsUserHost(t *testing.T) *applytest.UserHost {
	if os.Geteuid() != 0 {
		t.Skip("only root gives files to others")
	}
	h := applytest.NewUserHost(t)
	t.Cleanup(h.Remove)
	return h
}

func curesOf(t *testing.T, h *applytest.UserHost, s *scrolls.Scroll) []string {
	t.Helper()
	_, _, err := h.Planned(s, "run")
	refusal, isRefused := errors.AsType[*plan.Refusal](err)
	if !isRefused {
		t.Fatalf("the plan ends with %v", err)
	}
	return refusal.Cures
}

func TestALockThatClosesNoLoginIsRefusedUntilExpiresIsWritten(t *testing.T) {
	h := rootsUserHost(t)
	h.MustApply(t, adaWith(nil))
	for i, cure := range curesOf(t, h, adaWith(scrolls.Attrs{"locked": true})) {
		h.MustApply(t, adaWith(scrolls.Attrs{"locked": true, "expires": strings.Split(cure, `"`)[1]}))
		if isClosed := strings.Contains(h.ReadFile(t, "/etc/shadow"), ":10957:"); isClosed != (i == 0) {
			t.Errorf("after %s, the shadow file is:\n%s", cure, h.ReadFile(t, "/etc/shadow"))
		}
		h.MustApply(t, adaWith(nil))
	}
}

func TestALockBesideKeysIsNamedOnlyIfItDisablesAPassword(t *testing.T) {
	const hash = "$6$salt$hash"
	h := rootsUserHost(t)
	for _, step := range []struct {
		attrs scrolls.Attrs
		warns bool
	}{
		{scrolls.Attrs{"locked": true}, false},
		{scrolls.Attrs{"locked": true, "comment": "Ada"}, false},
		{scrolls.Attrs{"locked": false, "password": hash}, false},
		{scrolls.Attrs{"locked": true, "password": hash}, true},
	} {
		if got := fmt.Sprint(h.MustApply(t, adaWith(step.attrs)).Plan.Warnings); strings.Contains(got, "SSH keys still work") != step.warns {
			t.Errorf("with %v, the warnings are %s", step.attrs, got)
		}
	}
}

func TestAForcedChangeOfAnEnforcedPasswordIsRefused(t *testing.T) {
	h := rootsUserHost(t)
	cures := curesOf(t, h, adaWith(scrolls.Attrs{"password": "$6$salt$hash", "must_change_password": true}))
	applytest.Says(t, cures[0], "must_change_password = false")
	h.MustApply(t, adaWith(scrolls.Attrs{"password": "$6$salt$hash", "must_change_password": false}))
}
