// Command embedder loads, plans, applies, rolls back and destroys a scroll with the Go names of release 48c0283. It must
// compile against that release and against today's sources, so never change it to follow a rename.
//
//	embedder ROOT SCROLL apply|blind|rollback|destroy
package main

import (
	"context"
	"errors"
	"fmt"
	"os"
	"path/filepath"

	"golem/apply"
	"golem/plan"
	"golem/reconcilers"
	"golem/scrolls"
	"golem/state"
)

func main() {
	if err := run(context.Background(), os.Args[1], os.Args[2], os.Args[3]); err != nil {
		cause, _ := reconcilers.Diagnose(err)
		fmt.Fprintln(os.Stderr, cause)
		os.Exit(1)
	}
}

func run(ctx context.Context, root, path, verb string) error {
	host, err := reconcilers.OpenHost(root)
	if err != nil {
		return err
	}
	defer host.Close()
	file := filepath.Join(filepath.Dir(root), "embedder", "planroom.db")
	host.Running, host.Scratch, host.Own = file+".running", file+".scratch", []string{"/etc/own"}
	fmt.Printf("host %s, live %t, machine %s\n", reconcilers.Quote(host.Name()), host.Live(), host.MachineID())

	scroll, err := scrolls.Load(path, scrolls.Options{Kinds: reconcilers.Kinds(), Checks: reconcilers.Checks, Facts: host.Facts()})
	if err != nil {
		return err
	}
	options := state.Options{Machine: host.MachineID(), Root: host.Root}
	for _, kind := range reconcilers.All {
		options.KnownKinds = append(options.KnownKinds, kind.Name)
	}
	o := apply.Options{
		Host: host, HostName: host.Name(), Scroll: scroll, Lineage: scroll.Name, Blind: verb == "blind",
		Run:     state.Run{Command: "apply"},
		Approve: func(*plan.Plan) (bool, error) { return true, nil },
	}
	switch verb {
	case "destroy":
		o.Scroll, o.Destroy, o.Run.Command = nil, true, verb
	case "rollback":
		o.Scroll, o.Back, o.Run.Command = nil, &apply.Back{}, verb
	}
	out := plan.NewPrinter(os.Stdout, plan.Style{})
	if err := show(ctx, out, host, file, options, o); err != nil {
		return err
	}
	o.Journal, err = apply.Wait(ctx, host, func() (*state.Journal, error) { return state.Open(file, options) })
	if err != nil {
		return err
	}
	report, err := apply.Run(ctx, o)
	if err = errors.Join(err, o.Journal.Close()); err != nil {
		return err
	}
	if report.Partial() {
		err = errors.New("a leaf failed")
	}
	return errors.Join(err, report.Text(out))
}

// show plans a run and prints the plan.
func show(ctx context.Context, out *plan.Printer, host *reconcilers.Host, file string, options state.Options, o apply.Options) error {
	journal, err := state.Read(file, options)
	if err != nil {
		return err
	}
	defer journal.Close()
	snapshot, err := journal.Snapshot()
	if err != nil {
		return err
	}
	var world *reconcilers.World = reconcilers.NewWorld(host, journal)
	defer world.Close()
	in := plan.Input{
		Context: ctx, Scroll: o.Scroll, Lineage: o.Lineage, Host: o.HostName, Snapshot: snapshot, World: world, Blind: o.Blind, Destroy: o.Destroy,
	}
	if o.Back != nil {
		target, err := apply.FindTarget(journal, o.Lineage, *o.Back, false)
		if err != nil {
			return err
		}
		in.Scroll, in.Back = target.Scroll, target.Back()
	}
	p, err := plan.Make(in)
	if err != nil {
		return err
	}
	var changes []reconcilers.Change
	for _, told := range p.Changes() {
		if told.Effect != reconcilers.EffectRecord {
			changes = append(changes, told.Change)
		}
	}
	var units []reconcilers.UnitEffect = p.Effects()
	fmt.Printf("%s has %d changes and %d units\n", out.Bold(p.Name), len(changes), len(units))
	return errors.Join(p.Text(out), p.JSON(os.Stdout))
}
