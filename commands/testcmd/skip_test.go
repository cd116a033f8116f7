package testcmd

import (
	"slices"
	"testing"

	"golem/reconcilers"
	"golem/reconcilers/system/facts"
	"golem/reconcilers/verify/checks"
	"golem/scrolls"
)

func loadText(t *testing.T, text string) *scrolls.Scroll {
	t.Helper()
	scroll, err := scrolls.LoadText(text, scrolls.Options{Name: "web", Kinds: reconcilers.Kinds(), Checks: checks.Kinds, Facts: facts.Blank()})
	if err != nil {
		t.Fatal(err)
	}
	return scroll
}

func TestOnlyWhatMayNeedASkippedContainerIsSkippedWithIt(t *testing.T) {
	scroll := loadText(t, `
scroll "first" {
  apt "nginx" {}
  check "tcp" { address = "127.0.0.1:80" }
}
scroll "app" {
  command "before" { run = ["true"] }
  container "app" {
    image = "localhost/app"
    ports = ["127.0.0.1:8080:80"]
  }
  command "after" { run = ["true"] }
}
scroll "needs" {
  needs = ["app"]
  command "migrate" { run = ["true"] }
}
scroll "proxy" {
  file "/etc/proxy" { content = "proxy_pass http://127.0.0.1:8080;" }
  check "tcp" { address = "127.0.0.1:443" }
}
scroll "other" {
  file "/etc/sysctl.d/50.conf" { content = "" }
  service "chrony" { state = "running" }
  command "other" { run = ["true"] }
}`)
	skipped := removeUnsupported(scroll)
	var left []string
	for _, leaf := range scroll.Leaves {
		for _, g := range leaf.Glyphs {
			left = append(left, string(g.Key))
		}
		for _, g := range leaf.Checks {
			left = append(left, text(g, "address"))
		}
	}
	if want := []string{"apt:nginx", "127.0.0.1:80", "command:before", "file:/etc/proxy", "command:other"}; !slices.Equal(left, want) || len(skipped) != 6 {
		t.Errorf("%q are left, want %q; skipped: %q", left, want, skipped)
	}
}

func TestATriggerMayNameASkippedGlyph(t *testing.T) {
	scroll := loadText(t, `sysctl "vm.swappiness" { value = "10" }`)
	removeUnsupported(scroll)
	for key, want := range map[string]bool{"sysctl:vm.swappiness": true, "sysctl:vm.swapiness": false} {
		if got := slices.ContainsFunc(scroll.Skipped, func(s scrolls.Skipped) bool { return s.MayDeclare(key) }); got != want {
			t.Errorf("%s may be declared: %v, want %v", key, got, want)
		}
	}
}
