package git

import (
	"context"
	"strings"
	"testing"

	"golem/reconcilers/host"
	"golem/reconcilers/kit/single"
	"golem/reconcilers/testkit/fake"
	"golem/scrolls"
	"golem/state"
)

func TestACheckoutHasThePolicysSELinuxLabels(t *testing.T) {
	g := newGitTree(t)
	policy := fake.SELinux{Root: g.w.Host.Root, Types: map[string]string{"/srv": "var_t", "/srv/www": "www_t"}}
	if err := policy.Enable(); err != nil {
		t.Skipf("this user or file system cannot set an SELinux label: %v", err)
	}
	runGit := g.w.Host.Exec
	g.w.Host.Exec = func(ctx context.Context, c host.Command) (host.Output, error) {
		if a, isAnswered := policy.Run(c.Argv...); isAnswered {
			return host.Output{Stdout: []byte(a.Out)}, nil
		}
		return runGit(ctx, c)
	}
	commit := g.sh(`mkdir srv; git init -q up; cd up; echo 1 >f; git add f; git -c user.name=a -c user.email=a@b commit -qm x; git rev-parse HEAD`)
	checkout := Checkout{Commit: strings.TrimSpace(commit), Source: g.w.Host.Root + "/up"}
	glyph := &scrolls.Glyph{Kind: "git", Attrs: scrolls.Attrs{"path": "/srv/www", "source": checkout.Source}}
	clone := single.Change[Checkout]{Resource: "/srv/www", To: checkout, Glyph: glyph, Step: &state.Step{}}
	g.must(checkouts{}.Enact(t.Context(), g.w, noBackups{}, clone))
	for _, at := range []string{"/srv/www", "/srv/www/f", "/srv/www/.git/HEAD"} {
		if got := policy.TypeOf(at); got != "www_t" {
			t.Errorf("%s has the type %q", at, got)
		}
	}
}
