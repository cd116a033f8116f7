package effect

import (
	"strings"
	"testing"
)

func TestOnlyACertainFaultOfANewGlyphInAScrollIsRefused(t *testing.T) {
	for name, c := range map[string]struct {
		hasScroll bool
		harm      string
		cause     cause
		want      int
	}{
		"a new glyph": {true, "cron ignores it", byNewGlyph, 1},
		"a doubt":     {true, "", byNewGlyph, 0},
		"a repair":    {true, "cron ignores it", byRepair, 0},
		"a removal":   {true, "cron ignores it", byRemoval, 0},
		"a rollback":  {false, "cron ignores it", byNewGlyph, 0},
	} {
		f := &Forecast{timeline: timeline{Run: Run{HasScroll: c.hasScroll}}}
		found := fault{change: change{path: "/etc/cron.d/a.b", cause: c.cause}, harm: c.harm, finding: Finding{Key: name}}
		if f.refuse(found); len(f.harms) != c.want {
			t.Errorf("%s: %+v", name, f.harms)
		}
		if all := findingsOf([]fault{found}); len(all) != 1 || all[0].Key != name {
			t.Errorf("%s has the findings %+v", name, all)
		}
	}
}

func TestAUnitThatOnlyABootRestartsGetsNoTriggerAsItsCure(t *testing.T) {
	f := unloadedFault(nil, []Pending{{Path: "/etc/dbus-1/system.conf", Unit: "dbus.service", Needs: restart}})
	if !strings.Contains(f.harm, "only at the next boot") || f.cure.text != "" {
		t.Errorf("%+v", f)
	}
}

func TestOnlyALaterCommandThatReloadsOrNamesTheServiceMayLoadAFile(t *testing.T) {
	p := Pending{Unit: "shop.service", At: 2}
	for c, want := range map[*command]bool{
		{at: 3, line: "systemctl reload shop"}: true,
		{at: 3, line: "pkill -USR1 shop"}:      true,
		{at: 1, line: "systemctl reload shop"}: false,
		{at: 3, line: "touch /tmp/done"}:       false,
	} {
		if got := p.mayBeLoadedBy(*c); got != want {
			t.Errorf("%+v: %t", c, got)
		}
	}
}

func TestACopyOrAClientsFileIsNoSettingOfANewServer(t *testing.T) {
	for file, want := range map[string]bool{"/etc/nginx/conf.d/a.conf": true, "/etc/nginx/conf.d/a.conf.bak": false, "/etc/mysql/conf.d/mysql.cnf": false} {
		if got := isLikeSettings(file); got != want {
			t.Errorf("%s: %t", file, got)
		}
	}
}
