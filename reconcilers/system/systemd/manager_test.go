package systemd

import (
	"context"
	"slices"
	"strings"
	"testing"

	"golem/reconcilers/host"
)

func TestUserUnitsAreQueriedAsTheUserAndNotCachedAsSystemUnits(t *testing.T) {
	w, _ := answers(t, nil)
	ada := &Manager{User: "ada", UID: 1000, Home: "/home/ada", As: &host.Credentials{UID: 1000}}
	asked := map[bool]int{}
	w.Host.Exec = func(_ context.Context, c host.Command) (host.Output, error) {
		ofAda := slices.Contains(c.Argv, "--user")
		if ofAda != (c.As == ada.As) || ofAda != slices.Contains(c.Env, "XDG_RUNTIME_DIR=/run/user/1000") {
			t.Errorf("%q runs as %v with %q", c.Argv, c.As, c.Env)
		}
		asked[ofAda]++
		state := map[bool]string{true: "active", false: "inactive"}[ofAda]
		return host.Output{Stdout: []byte("Id=web.service\nActiveState=" + state + "\n")}, nil
	}
	for _, m := range []*Manager{ada, System, ada, System} {
		if u, err := m.Find(t.Context(), w, "web.service"); err != nil || u.Running() != (m == ada) {
			t.Errorf("%s has %+v (%v)", m, u, err)
		}
	}
	if asked[true] != 2 || asked[false] != 1 {
		t.Errorf("ada's systemd was asked %d times, and the system's %d", asked[true], asked[false])
	}
}

func TestAFailureQuotesTheLogOfTheSystemOrUserUnit(t *testing.T) {
	for m, want := range map[*Manager]string{
		System:                   "start web.service: it failed; its last lines:\n  --unit=web.service",
		{User: "ada", UID: 1000}: "start web.service of ada: it failed; its last lines:\n  _UID=1000",
	} {
		w, _ := answers(t, func(argv []string) (string, error) {
			switch {
			case argv[0] == "journalctl":
				return `{"MESSAGE":"` + argv[5] + `"}`, nil
			case slices.Contains(argv, "start"):
				return "", &host.CommandError{Code: 1, Message: "Job for web.service failed."}
			}
			return "Id=web.service\nActiveState=failed\n", nil
		})
		if err := m.Act(t.Context(), w, "start", "web.service"); err == nil || !strings.HasPrefix(err.Error(), want) {
			t.Errorf("%s fails with: %v", m, err)
		}
	}
}
