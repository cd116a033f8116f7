package aptget

import (
	"slices"
	"strings"
	"testing"

	"golem/reconcilers/host"
	"golem/reconcilers/port"
	"golem/reconcilers/system/dpkg"
	"golem/reconcilers/testkit/fake"
	"golem/reconcilers/testkit/laws"
)

// replayed is a client of a host whose dpkg and apt say what those of a release of Debian said about some topics.
func replayed(t *testing.T, release string, topics ...string) (Client, *dpkg.Database) {
	t.Helper()
	var said []fake.Said
	for _, topic := range topics {
		some, err := fake.Recorded(release, topic)
		if err != nil {
			t.Fatal(err)
		}
		said = append(said, some...)
	}
	h, err := host.OpenHost(t.TempDir())
	if err != nil {
		t.Fatal(err)
	}
	laws.Programs(h, func(c host.Command) (fake.Answer, bool, error) {
		argv := c.Argv
		if argv[0] == "dpkg-query" { // of all packages, which were not recorded
			argv = append(slices.Clone(argv), "app", "app-lib", "conf", "dpkg")
		}
		a, ok := fake.Replay(said, argv...)
		return a, ok, nil
	})
	w := port.NewWorld(h, nil)
	t.Cleanup(func() {
		w.Close()
		if err := h.Close(); err != nil {
			t.Error(err)
		}
	})
	db, err := ReadDpkg(t.Context(), h)
	if err != nil {
		t.Fatal(err)
	}
	return New(t.Context(), w, nil), db
}

// TestTheOutputOfEveryAptReleaseIsParsed has golem read what dpkg and apt of each release of Debian said.
func TestTheOutputOfEveryAptReleaseIsParsed(t *testing.T) {
	for _, release := range fake.Releases {
		t.Run(release, func(t *testing.T) {
			c, db := replayed(t, release, "apt-installed")
			app, conf := db.Packages["app"], db.Packages["conf"]
			if app == nil || !app.Installed() || app.Version != "1.0" || len(app.Depends) != 1 || app.Depends[0][0].Name != "app-lib" || len(app.Recommends) != 1 {
				t.Errorf("app is %+v", app)
			}
			if conf == nil || len(conf.Conffiles) != 1 || conf.Conffiles[0].Path != "/etc/conf.d/it" || len(conf.Conffiles[0].MD5) != 32 {
				t.Errorf("conf is %+v", conf)
			}
			if acts, err := c.Simulate(db, "app-"); err != nil || !slices.Equal(acts, []Action{{"app", ""}}) {
				t.Errorf("to remove app, apt would do %v, %v", acts, err)
			}

			c, db = replayed(t, release, "apt", "apt-installed")
			offers, err := c.Offers("app", "manual", "nosuch")
			if o := offers["app"]; err != nil || o == nil || o.Candidate != "1.0" || !slices.Equal(o.Versions, []string{"1.0"}) {
				t.Errorf("of app there is %+v, %v", o, err)
			}
			if o := offers["manual"]; o == nil || !o.Virtual || offers["nosuch"] != nil {
				t.Errorf("of manual there is %+v, and of nosuch %+v", o, offers["nosuch"])
			}
			if who, err := c.Providers("manual"); err != nil || len(who) != 1 || who[0].Name != "app-doc" {
				t.Errorf("manual is provided by %v, %v", who, err)
			}
			acts, err := c.Simulate(db, "app")
			slices.SortFunc(acts, func(a, b Action) int { return strings.Compare(a.Resource, b.Resource) })
			if err != nil || !slices.Equal(acts, []Action{{"app", "1.0"}, {"app-doc", "1.0"}, {"app-lib", "1.0"}}) {
				t.Errorf("to install app, apt would do %v, %v", acts, err)
			}
			for args, why := range map[string]string{"app rival": "rival", "nosuch": "Unable to locate package nosuch", "app=2.0": "Version '2.0' for 'app' was not found"} {
				if _, err := c.Simulate(db, strings.Fields(args)...); err == nil || !strings.Contains(err.Error(), why) || strings.HasSuffix(err.Error(), ":") {
					t.Errorf("to install %s, apt says %v", args, err)
				}
			}
		})
	}
}
