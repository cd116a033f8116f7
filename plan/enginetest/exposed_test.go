package enginetest

import (
	"errors"
	"os"
	"strings"
	"testing"

	"golem/plan"
	"golem/reconcilers"
	"golem/reconcilers/system/facts"
	"golem/reconcilers/verify/checks"
	"golem/scrolls"
)

const passwordVariable = "variable \"pw\" {\nsensitive = true\ndefault = \"" + password + "\"\n}\n"

func (h tree) refusal(text string) *plan.Refusal {
	h.Helper()
	_, err := h.make(text)
	refusal, isRefused := errors.AsType[*plan.Refusal](err)
	if !isRefused {
		h.Fatalf("it is not refused: %v", err)
	}
	if said := refusal.Error() + refusal.Hint(); strings.Contains(said, password) {
		h.Errorf("the refusal shows the secret: %s", said)
	}
	return refusal
}

func TestASecretInAPublicPlaceIsRefused(t *testing.T) {
	for _, c := range []struct{ kind, label, exposing, harmless, cures string }{
		{"command", "c", `run = ["put", "/c", var.pw]`, `run = ["put", "/c", "x"]`, "env = { SECRET = var.pw }|stdin = var.pw"},
		{"command", "c", "run = [\"put\", \"/c\", \"x\"]\nundo = \"take ${var.pw}\"", `run = ["put", "/c", "x"]`, "env = { SECRET = var.pw }"},
		{"process", "p", `command = ["/bin/sh", "--password=${var.pw}"]`, `command = ["/bin/sh"]`, "env = { SECRET = var.pw }"},
		{"link", "/l", `target = "/srv/${var.pw}"`, "", `target = "/srv/${nonsensitive(var.pw)}"`},
	} {
		t.Run(c.exposing, func(t *testing.T) {
			h := newBootedTree(t)
			h.must(errors.Join(os.MkdirAll(h.root+"/bin", 0o755), os.WriteFile(h.root+"/bin/sh", nil, 0o755)))
			exposing := passwordVariable + block(c.kind, c.label, c.exposing)
			cures := h.refusal(exposing).Cures
			equal(t, "the cures", strings.Join(cures, "|"), c.cures)
			refuses(t, plan.RefuseText(h.load(exposing)), "every user of the host could read")
			for _, cure := range cures {
				h.apply(passwordVariable + block(c.kind, c.label, c.harmless, cure))
			}
		})
	}
}

func TestAnAppliedSecretInAPublicPlaceIsLeftAndNamed(t *testing.T) {
	h := newBootedTree(t)
	h.apply(block("command", "c", `run = ["put", "/c", "`+password+`"]`, `undo = ["take", "/c"]`))
	marked := passwordVariable + block("command", "c", `run = ["put", "/c", var.pw]`, `undo = ["take", "/c"]`)
	h.apply(marked)
	if left := h.plan(marked).LeftHarms; len(left) != 1 || !strings.Contains(left[0].Left, "every user of the host can read") {
		t.Errorf("the harms on the host are %+v", left)
	}
	h.apply("")
}

func TestValidateRefusesAGeneratedSecretInAnArgumentList(t *testing.T) {
	for _, text := range []string{
		`command "c" { run = ["login", data.secret.db.value] }`,
		`data "command" "c" { run = ["login", data.secret.db.value] }`,
	} {
		s, err := scrolls.LoadText("name = \"web\"\ndata \"secret\" \"db\" {}\n"+text+"\n", scrolls.Options{
			Kinds: reconcilers.Kinds(), Checks: checks.Kinds, Data: facts.DataKinds, Validating: true,
		})
		if err != nil {
			t.Fatal(err)
		}
		refuses(t, plan.RefuseText(s), "env = { SECRET = data.secret.db.value }")
	}
}
