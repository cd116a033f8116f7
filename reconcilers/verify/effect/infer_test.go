package effect

import (
	"testing"

	"golem/reconcilers/host"
	"golem/reconcilers/host/replace"
	"golem/reconcilers/port"
	"golem/reconcilers/system/servers"
	"golem/scrolls"
	"golem/state"
)

func TestOnlyTheServerOfAnArrivingPackageWillReadItsSettings(t *testing.T) {
	h := serversAt(t, "", map[string]string{"/run/systemd/system/unit": ""})
	for _, c := range []struct{ pkg, file, want string }{
		{"nginx-light", "/etc/nginx/conf.d/site.conf", "nginx.service"},
		{"php8.2-fpm", "/etc/php/8.2/fpm/pool.d/site.conf", "php8.2-fpm.service"},
		{"nginx-light", "/etc/nginx/htpasswd", ""},
		{"nginx-light", "/etc/haproxy/haproxy.cfg", ""},
		{"curl", "/etc/nginx/conf.d/site.conf", ""},
	} {
		got := ""
		for _, r := range (&arrivals{packages: []string{c.pkg}}).readersOf(h, change{path: c.file}) {
			got += r.ID
		}
		if got != c.want {
			t.Errorf("after the package %s, %q reads %s, want %q", c.pkg, got, c.file, c.want)
		}
	}
}

func TestAGuessedReaderLacksNoTrigger(t *testing.T) {
	w := port.NewWorld(serversAt(t, "", map[string]string{}), nil)
	defer w.Close()
	for isDoubtful, want := range map[bool]bool{true: false, false: true} {
		if got := (&timeline{}).lacksTrigger(w, Pending{Unit: "nginx.service", Needs: reload, IsDoubtful: isDoubtful}); got != want {
			t.Errorf("in doubt %t, the trigger lacks: %t", isDoubtful, got)
		}
	}
}

func TestASettingThatNeedsAStartIsBlamedOnItsOwnEdit(t *testing.T) {
	edit := func(name string, stays bool) state.StepGlyph {
		part := state.StepGlyph{Key: scrolls.MakeKey("entry", "/etc/a.conf", name), Changed: true}
		if stays {
			part.New = &scrolls.Glyph{}
		}
		return part
	}
	step := &state.Step{Glyphs: []state.StepGlyph{edit("work", true), edit("gone", false), edit("port", true)}}
	for _, c := range []struct {
		names []string
		want  int
		cause cause
	}{
		{[]string{"port"}, 2, byNewGlyph},
		{[]string{"gone"}, 1, byRemoval},
		{[]string{"gone", "port"}, 2, byNewGlyph},
		{[]string{"gone", "in a region"}, 0, byNewGlyph},
	} {
		p := Pending{Key: step.Glyphs[0].Key, change: change{step: step, cause: byNewGlyph}, verdict: verdict{Verdict: servers.Verdict{Names: c.names}}}
		if p = p.blamingEdit(); p.Key != step.Glyphs[c.want].Key || p.change.cause != c.cause {
			t.Errorf("%q are blamed on %s, with the cause %d", c.names, p.Key, p.change.cause)
		}
	}
}

func TestAnAuthorityIsJudgedByItsTextAlsoBehindALink(t *testing.T) {
	const file = caDir + "/office.crt"
	h := serversAt(t, "", map[string]string{"/srv/office.der": "binary"})
	for name, c := range map[string]struct {
		to        host.Node
		isMistake bool
	}{
		"a text":    {host.FileNode([]byte("binary")), true},
		"a link":    {host.Node{Type: host.Link, Target: "/srv/office.der"}, true},
		"a removal": {host.Nothing(), false},
	} {
		l := timeline{host: h, verdicts: map[fileOfUnit]verdict{}, judgedInRun: map[string]bool{}}
		l.judgeForLoader(authoritiesLoader, change{path: file, replacement: &replace.Replacement{To: c.to}})
		if got := l.verdicts[fileOfUnit{"", file}].mistake; (got != "") != c.isMistake {
			t.Errorf("%s has the mistake %q", name, got)
		}
	}
}
