package checks

import (
	"strings"
	"testing"
	"time"

	"golem/reconcilers/internal/systemd"
)

func TestASuccessorStandsOnlyForAServiceThatIsGoneOrSwitchedOff(t *testing.T) {
	others := []*systemd.Unit{
		{ID: "php8.4-fpm.service"},
		{ID: "syslog-ng.service", Names: []string{"syslog-ng.service", "syslog.service"}},
		{ID: "chrony.service", Conflicts: []string{"ntp.service"}},
	}
	gone := &systemd.Unit{Load: "not-found", Active: "inactive"}
	for _, c := range []struct {
		old  Service
		now  *systemd.Unit
		want string
	}{
		{Service{Unit: "php8.2-fpm.service"}, gone, "php8.4-fpm.service"},
		{Service{Unit: "rsyslog.service", Aliases: []string{"syslog.service"}}, gone, "syslog-ng.service"},
		{Service{Unit: "ntp.service"}, &systemd.Unit{Active: "inactive", File: "disabled"}, "chrony.service"},
		{Service{Unit: "php8.2-fpm.service"}, &systemd.Unit{Active: "failed", File: "enabled"}, ""},
		{Service{Unit: "cron.service"}, gone, ""},
	} {
		got := ""
		if u := successor(c.old, c.now, others); u != nil {
			got = u.ID
		}
		if got != c.want {
			t.Errorf("the successor of %s is %q, want %q", c.old.Unit, got, c.want)
		}
	}
}

func TestAServiceMayStartSlowlyButMustStayUp(t *testing.T) {
	up := func(restarts int) *systemd.Unit { return &systemd.Unit{Active: "active", Restarts: restarts} }
	starting, failed := &systemd.Unit{Active: "activating"}, &systemd.Unit{Active: "failed"}
	for name, c := range map[string]struct {
		looks []*systemd.Unit // the last one decides
		want  string
	}{
		"slow":           {[]*systemd.Unit{starting, starting, up(0), up(0), up(0)}, "up"},
		"second attempt": {[]*systemd.Unit{up(0), up(1), up(1), up(1)}, "up"},
		"dies":           {[]*systemd.Unit{up(0), up(0), failed}, "it failed"},
		"loops":          {[]*systemd.Unit{up(0), up(1), up(2), up(3), up(4)}, "again and again"},
		"stopped":        {[]*systemd.Unit{{Active: "inactive"}}, "does not run now"},
	} {
		watch := serviceWatch{upSince: -1}
		for i, u := range c.looks {
			isUp, got := watch.look(u, time.Duration(i)*time.Second, 2*time.Second, mostRestarts)
			if isUp {
				got = "up"
			}
			isLast := i == len(c.looks)-1
			if (isLast && !strings.Contains(got, c.want)) || (!isLast && got != "") {
				t.Errorf("%s: look %d says %q, want %q after the last", name, i, got, c.want)
			}
		}
	}
}
