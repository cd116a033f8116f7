package backup

import (
	"context"
	"errors"
	"fmt"
	"maps"
	"os"
	"path"
	"slices"
	"strings"
	"sync/atomic"
	"testing"

	"golem/reconcilers/backup/hostunits"
	"golem/reconcilers/data/series"
)

// interrupt runs a command, and interrupts it at its n-th step. It returns false if the command had ended by then.
// A kill blocks the command for ever, so that it cleans nothing up, and then closes its files.
func (r *rig) interrupt(n int, isKill bool, args ...string) (wasInterrupted bool) {
	ctx, cancel := context.WithCancel(context.Background())
	defer cancel()
	var steps atomic.Int64
	killed, ended := make(chan struct{}), make(chan error, 1)
	r.onStep = func() {
		switch step := int(steps.Add(1)); {
		case step == n && isKill:
			close(killed)
			select {}
		case step > n && isKill:
			select {}
		case step == n:
			cancel()
		}
	}
	sys, exit := r.newSystem()
	go func() { ended <- runCommand(ctx, sys, args[0], args[1:]) }()
	select {
	case <-killed:
		r.mu.Lock() // a simulated program that has begun may end
		defer r.mu.Unlock()
	case err := <-ended:
		if int(steps.Load()) < n {
			r.must(err)
		}
	}
	exit()
	r.onStep = nil
	return int(steps.Load()) >= n
}

// atEachStep tries a command with Ctrl-C and with a kill at each of its steps, each time on a new host.
func atEachStep(t *testing.T, try func(t *testing.T, interrupt func(r *rig, args ...string))) {
	for way, isKill := range map[string]bool{"CtrlC": false, "Kill": true} {
		n := 0
		for goesOn := true; goesOn; {
			n++
			goesOn = false
			t.Run(fmt.Sprint(way, n), func(t *testing.T) {
				try(t, func(r *rig, args ...string) { goesOn = r.interrupt(n, isKill, args...) })
			})
		}
		if n < 5 {
			t.Errorf("the command has only %d steps", n-1)
		}
	}
}

func (r *rig) wantShop(files tree, rows string) {
	r.t.Helper()
	r.same("the shop's files", r.tree("/srv/shop"), files)
	if r.server.rows["shop"] != rows || !r.units.isRunning["shop"] {
		r.t.Errorf("the shop has the rows %q, want %q; it runs: %t", r.server.rows["shop"], rows, r.units.isRunning["shop"])
	}
}

func (r *rig) wantNoScratchData() {
	r.t.Helper()
	for file := range r.tree("") {
		if strings.Contains(file, scratchSuffix) || slices.Contains([]string{"stage", "copies", "dump", "tree"}, path.Base(file)) {
			r.t.Errorf("%s is left", file)
		}
	}
}

func TestLawAnInterruptedBackupLosesNoSnapshotAndTheNextOneGoesOn(t *testing.T) {
	atEachStep(t, func(t *testing.T, interrupt func(*rig, ...string)) {
		r := newShop(t)
		r.settings.keep = []string{"--keep-last=1"}
		r.declare("keys", "path ROOT/srv/keys")
		queue := hostunits.Container{Engine: "podman", ID: "queue"}
		queue.PID = r.units.startServer("redis-server", "/srv/keys/queue", queue.Line())
		r.units.containers = append(r.units.containers, queue)
		r.units.startServer("redis-server", "/srv/keys", "redis.service")
		r.run("run")
		r.write("/srv/shop/page", "newer")
		files := r.tree("/srv/shop")
		interrupt(r, "run")

		whole := r.restic.whole()
		if len(whole) == 0 {
			t.Fatal("no whole snapshot is left")
		}
		if _, err := r.try("check"); err == nil && whole[len(whole)-1].Serial == 1 && len(r.restic.snapshots) > 1 {
			t.Error("the check passes after a backup that is not whole")
		}
		r.run("start-stopped") // as the timer's unit does
		if r.wantShop(files, "saved"); len(r.units.running()) != 3 {
			t.Errorf("only %v run", r.units.running())
		}
		r.says(r.run("run"), " is whole")
		r.run("check")
		r.wantNoScratchData()
		for _, s := range append(whole, r.restic.whole()...) {
			if len(s.running) > 0 || s.nodes[r.root+"/srv/shop/photos/one"].content != "a photo" {
				t.Errorf("the whole snapshot %d lacks a file, or was made while %v ran", s.Serial, s.running)
			}
		}
	})
}

func TestLawAnInterruptedRestoreKeepsThePresentDataWholeAndCanBeFinished(t *testing.T) {
	atEachStep(t, func(t *testing.T, interrupt func(*rig, ...string)) {
		r := newShop(t)
		r.run("run")
		saved := r.tree("/srv/shop")
		r.write("/srv/shop/page", "live")
		r.write("/srv/shop/later/file", "later")
		r.must(errors.Join(os.MkdirAll(r.root+"/srv/shop/new/empty", 0o710), os.Chmod(r.root+"/srv/shop", 0o705)))
		r.server.rows["shop"] = "live"
		live := r.tree("/srv/shop")
		interrupt(r, "restore", "latest", "postgresql-shop", "shop")

		r.apply()
		if maps.Equal(r.tree("/srv/shop"), live) && r.units.isRunning["shop"] { // it had not begun to move files
			r.run("restore", "latest", "postgresql-shop", "shop")
		}
		r.wantShop(saved, "saved")
		r.wantNoScratchData()
		aside := r.glob("/srv/shop" + asideInfix + "*")
		if len(aside) != 1 || !slices.Contains(r.server.aside, "live") {
			t.Fatalf("the earlier files are in %v, and the earlier rows are %q", aside, r.server.aside)
		}
		r.same("the earlier files", r.tree(aside[0]), live)
		r.says(r.run("run"), "Backup 2 is whole")
	})
}

func TestLawAnInterruptedRebuildIsFinishedByTheNextApply(t *testing.T) {
	for _, command := range [][]string{{"join"}, {"fill", "postgresql-shop"}, {"fill", "shop"}} {
		t.Run(strings.Join(command, "-"), func(t *testing.T) {
			atEachStep(t, func(t *testing.T, interrupt func(*rig, ...string)) {
				r := newShop(t)
				r.run("run")
				saved, key := r.tree("/srv/shop"), r.tree("/var/lib/golem/planroom.db.key")
				r.loseHost()
				r.inputs.restore, r.inputs.takeOver, r.inputs.fetchesKey = series.Latest, true, true
				if command[0] == "join" {
					interrupt(r, command...)
				}
				r.run("join")
				r.takeKey()
				r.setUpShop()
				if command[0] == "fill" {
					interrupt(r, command...)
				}
				r.apply()
				r.wantShop(saved, "saved")
				r.same("the key for secrets", r.tree("/var/lib/golem/planroom.db.key"), key)
				r.says(r.run("run"), "Backup 2 is whole")
				r.wantNoScratchData()
			})
		})
	}
}
