package fleet

import (
	"os"
	"path/filepath"
	"strings"
	"testing"

	"golem/e2e/internal/harness"
)

// These rules of TestTheGuideToADatabaseOnItsOwnHostAsPasted make mistakes in a rollout.

// rollOut applies as the guide does, and returns the report.
func (p bootedPair) rollOut(code int) string {
	p.t.Helper()
	return p.on(code, "@all", "apply", "--auto-approve", "--batch", "1", "--rollback-all").Stdout
}

// siteAnswers wants the site to reach its database with a password.
func (p bootedPair) siteAnswers(password string) {
	p.t.Helper()
	harness.SaysAll(p.t, p.page(), "200 OK", "logged in as shop")
	if p.password() != password {
		p.t.Error("web1 uses the other password")
	}
}

func writeFile(t *testing.T, path, text string) {
	t.Helper()
	harness.NoError(t, os.WriteFile(path, []byte(text), 0o644))
}

func testRollbackAllUndoesAWrongPgHba(p bootedPair) {
	path := filepath.Join(p.Dir, "db/main.hcl")
	correct := harness.ReadPage(p.t, path)
	writeFile(p.t, path, strings.Replace(correct, "clients        = local.clients", `clients = ["10.0.1.11"]`, 1))
	defer writeFile(p.t, path, correct)
	harness.SaysAll(p.t, p.rollOut(3), "Rolled back, because the run broke web1: db1.", `"the database answers" does not hold`)
	p.siteAnswers(p.password())
}

func testANewPasswordBesideATypoLeavesTheSiteUp(p bootedPair) {
	staging := filepath.Join(p.Dir, "web/staging.hcl")
	writeFile(p.t, staging, `scroll "staging" {
  file "/etc/staging" { content = "typo" }
  check "command" { run = ["false"] }
}
`)
	old := p.password()
	p.shell(`echo 'shop_password = "second-password"' | age -a -R recipients.txt -o secrets/shop.age`, 0)
	said := p.rollOut(3)
	harness.Says(p.t, said, "Not rolled back, because the undo failed on web1: db1.")
	harness.Says(p.t, said, "password authentication failed")
	p.siteAnswers("second-password")
	p.runPrinted(said, "To roll back")
	p.siteAnswers(old)

	harness.NoError(p.t, os.Remove(staging))
	p.runPrinted(said, "To go on")
	p.siteAnswers("second-password")
}
