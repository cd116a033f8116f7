package enginetest

import (
	"regexp"
	"strings"
	"testing"

	"golem/apply"
	"golem/apply/revisions"
	"golem/plan"
	"golem/reconcilers/testkit/applytest"
)

func TestARollbackDoesNotRepeatAnUndoneEditOfTheHostsEnv(t *testing.T) {
	t.Parallel()
	s, update := newShop(t, newProject), apply.Options{Scroll: projectScroll("${VERSION}")}
	docker := s.service.(project).docker
	docker.Registry = append(docker.Registry, "app:1-"+broken)
	s.WriteFile(t, "/srv/shop/.env", "VERSION=1\n")
	s.succeeds(s.run(update))
	s.write()
	s.WriteFile(t, "/srv/shop/.env", "VERSION=1-"+broken)
	says(t, s.fails(s.run(update)), "run: golem rollback --data]")
	s.succeeds(s.rollBack(0))
	s.wantState(beforeUpdate)
	says(t, s.Backups(t), "VERSION=1-"+broken)
}

func TestARollbackAfterDownAndPullStartsTheEarlierImageOfTheTag(t *testing.T) {
	t.Parallel()
	s := newShop(t, newProject)
	p, update := s.service.(project), s.scrollOf("1")
	imageID := func() string { return regexp.MustCompile(`sha256:\w+`).FindString(p.inspect()) }
	earlier := imageID()
	p.docker.Registry = append(p.docker.Registry, "app:newer")
	for _, command := range []string{"docker rm --force shop-web-1", "docker pull app:newer", "docker tag app:newer app:1"} {
		p.docker.Run(nil, strings.Fields(command)...)
	}
	check := applytest.CommandCheck("false")
	check.Leaf, update.Leaves[0].Checks = update.Leaves[0].Path, append(update.Leaves[0].Checks, check)
	s.fails(s.run(apply.Options{Scroll: update}))
	s.succeeds(s.rollBack(0))
	if got := imageID(); got != earlier || got == "" {
		t.Errorf("the service has the image %q, want %q", got, earlier)
	}
}

func TestThePlanOfARollbackNamesEachServiceThatStopsForTheMove(t *testing.T) {
	t.Parallel()
	s := newShop(t, newProject)
	s.fails(s.update("1-" + broken))
	s.WriteFile(t, "/srv/shop/docker-compose.yml", s.read("/srv/shop/docker-compose.yml")+"\n# a comment\n")
	var text string
	s.succeeds(s.run(apply.Options{Back: &revisions.Back{WithData: true}, Approve: func(p *plan.Plan) (bool, error) {
		text = applytest.PlanText(t, p)
		return true, nil
	}}))
	says(t, text, "1 service", "restart web: it stops while the data moves")
}
