package service

import (
	"context"
	"errors"
	"fmt"
	"os"
	"slices"
	"strings"
	"testing"
	"time"

	"pgregory.net/rapid"

	"golem/e2e/steady"
	"golem/reconcilers/host"
	"golem/reconcilers/port"
	"golem/reconcilers/system/systemd"
	"golem/reconcilers/testkit/fake"
	"golem/reconcilers/testkit/laws"
	"golem/scrolls"
	"golem/state"
)

var userSubject = laws.Subject{
	Type:     UserType(),
	Form:     &userForm,
	Samples:  map[string]func(t *rapid.T) scrolls.Attrs{"service": func(t *rapid.T) scrolls.Attrs { return ofAda(sampleService(t)) }},
	Host:     drawUserUnits,
	Lost:     []string{"/usr/lib/systemd/user/web.service", "/home/ada/.config"},
	Lose:     []string{"systemctl", "--user", "daemon-reload"},
	InMemory: true,
	Applying: true,
	Drift:    driftOf("systemctl", "--user"),
}

func TestUserUnitsPassTheConformanceSuite(t *testing.T) { laws.Run(t, userSubject) }

// ofAda makes a service one of the user ada.
func ofAda(a scrolls.Attrs) scrolls.Attrs {
	a["user"] = "ada"
	return a
}

// drawUserUnits is drawUnits for the systemd of ada, who is the user that runs the test.
func drawUserUnits(b *laws.Bench) func() string {
	system, own := &fake.Systemd{Root: b.Root}, &fake.Systemd{Root: b.Root, Home: "/home/ada"}
	account, manager := fmt.Sprintf("ada:x:%d:%d::/home/ada:/bin/sh\n", os.Geteuid(), os.Getegid()), systemd.UserUnitOf(os.Geteuid())
	b.Must(errors.Join(
		system.Boot(), system.Write("/etc/passwd", account), os.MkdirAll(b.Root+"/home/ada/.config/systemd/user", 0o755),
		system.Write("/usr/lib/systemd/system/"+manager, "[Service]\nExecStart=/fake/run\n"),
	))
	system.Run("systemctl", "start", manager)
	laws.Programs(b.World.Host, func(c host.Command) (fake.Answer, bool, error) {
		sd := system
		if c.Argv[0] == "getent" {
			return fake.Answer{Out: account}, true, nil
		} else if slices.Contains(c.Argv, "--user") {
			sd = own
		}
		a, found := sd.Run(c.Argv...)
		return a, found, nil
	})
	b.World.Host.Sleep = func(_ context.Context, d time.Duration) error { own.Sleep(d); return nil }
	drawPast(b, own, "/usr/lib/systemd/user/")
	return own.Print
}

// drawUserStep draws a first or a second step on a user's unit, which may stop it; nil if there is nothing to do.
func drawUserStep(b *laws.Bench) *port.Turn {
	if rapid.IntRange(0, 3).Draw(b.T, "the socket") == 0 {
		b.Declare(ofAda(scrolls.Attrs{"unit": "web.socket", "state": "stopped"}))
		return b.Turn(nil, false)
	}
	b.Declare(ofAda(sampleAny(b.T)))
	turn := b.Turn(nil, false)
	if !rapid.Bool().Draw(b.T, "second step") {
		return turn
	}
	b.Enact(turn)
	drop := rapid.Bool().Draw(b.T, "drop")
	if !drop {
		b.Declare(ofAda(sampleAny(b.T)))
	}
	if turn = b.Turn(turn.Step.After, drop); turn.Step == nil {
		return nil
	}
	return turn
}

func TestAUserUnitIsRestoredAfterCrashesDuringApplyAndUndo(t *testing.T) {
	t.Cleanup(steady.Cases(35, 50))
	rapid.Check(t, func(t *rapid.T) {
		b := laws.New(t, userSubject, &userForm)
		defer b.Close()
		turn := drawUserStep(b)
		if turn == nil {
			return
		}
		was, intent := b.Print(), intentOf(t, turn.Step)
		killAt(b, rapid.IntRange(1, 12).Draw(t, "killed at"))
		if _, err := UserReconciler.Enact(t.Context(), b.World, b.Store, []*port.Turn{turn}); err != nil && !errors.Is(err, errKilled) {
			t.Fatal(err)
		}
		undo := func() error {
			if err := UserReconciler.Halt(t.Context(), b.World, nil, intent); err != nil {
				return err
			}
			return UserReconciler.Undo(t.Context(), b.World, b.Store, intent)
		}
		killAt(b, rapid.IntRange(1, 12).Draw(t, "its undo is killed at"))
		if err := undo(); err != nil && !errors.Is(err, errKilled) {
			t.Fatal(err)
		}
		b.World.Host.Fault = nil
		b.Must(undo())
		b.Same("after the undo", was)
	})
}

func TestARollbackStartsTheUnitsOfAUserThatGolemStopped(t *testing.T) {
	t.Cleanup(steady.Cases(15, 25))
	rapid.Check(t, func(t *rapid.T) {
		b := laws.New(t, userSubject, &userForm)
		defer b.Close()
		for _, argv := range [][]string{{"unmask"}, {"unmask", "--runtime"}} { // no rollback starts a masked unit
			_, err := b.World.Host.Query(t.Context(), time.Minute, slices.Concat([]string{"systemctl", "--user"}, argv, []string{"web.service"})...)
			b.Must(err)
		}
		_, err := b.World.Host.Query(t.Context(), time.Minute, "systemctl", "--user", "start", "helper.service") // or a start would pull it in
		b.Must(err)
		was := b.Print()
		b.Declare(scrolls.Attrs{"unit": "web", "user": "ada", "state": "stopped", "masked": rapid.Bool().Draw(t, "masked")})
		stop := b.Turn(nil, false)
		b.Enact(stop)
		stop.Step.Status = state.Done
		b.World.TakenBack = []*state.Step{intentOf(t, stop.Step)}
		b.Enact(b.Turn(stop.Step.After, true))
		turns, err := UserReconciler.Sweep(t.Context(), b.World)
		b.Must(err)
		for _, turn := range turns {
			b.Enact(turn)
		}
		b.Same("after the rollback", was)
	})
}

// web.service pulls in helper.service, and so does beside.service, which somebody may start at any time.
func TestARemovalStopsNoDependencyOfAUnitThatRuns(t *testing.T) {
	t.Cleanup(steady.Cases(12, 25))
	for name, c := range map[string]struct {
		subject   laws.Subject
		kind      *port.Kind
		attrs     scrolls.Attrs
		systemctl []string
	}{
		"system": {subject, &Kind, scrolls.Attrs{"unit": "web", "state": "running", "masked": false}, []string{"systemctl"}},
		"user":   {userSubject, &userForm, ofAda(scrolls.Attrs{"unit": "web", "state": "running", "masked": false}), []string{"systemctl", "--user"}},
	} {
		t.Run(name, rapid.MakeCheck(func(t *rapid.T) {
			b := laws.New(t, c.subject, c.kind)
			defer b.Close()
			byHand := func(args ...string) { b.RunByHand(slices.Concat(c.systemctl, args)...) }
			byHand("stop", b.OneOf("web.service", "extra.service"), "deep.service")
			b.Declare(c.attrs)
			start := b.Turn(nil, false)
			b.Enact(start)
			byHand("start", "beside.service")
			b.Enact(b.Turn(start.Step.After, true))
			b.World.Forget()
			turns, err := c.subject.Type.ByProducts.Sweep(t.Context(), b.World)
			b.Must(err)
			for _, turn := range turns {
				b.Enact(turn)
			}
			for _, unit := range []string{"beside", "helper", "deep"} {
				if !strings.Contains(b.Print(), unit+".service active") {
					t.Fatalf("the removal has stopped %s:\n%s", unit, b.Print())
				}
			}
		}))
	}
}
