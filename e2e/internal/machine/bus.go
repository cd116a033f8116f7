package machine

import (
	"context"
	"slices"
	"strings"
	"time"

	"github.com/godbus/dbus/v5"

	"golem/e2e/internal/harness"
)

// busSocket is where programs talk to each other on a host. The socket of systemd's own, which systemctl uses, answers
// only processes of the machine.
const busSocket = "/run/dbus/system_bus_socket"

// A bus is a connection to a machine's systemd. To ask here costs a hundredth of what it takes to start systemctl.
type bus struct {
	ctx  context.Context
	conn *dbus.Conn
}

func (b *bus) call(path dbus.ObjectPath, method string, args ...any) *dbus.Call {
	return b.conn.Object("org.freedesktop.systemd1", path).CallWithContext(b.ctx, "org.freedesktop."+method, 0, args...)
}

// property reads a property of systemd itself, or of one of its units.
func (b *bus) property(path dbus.ObjectPath, of, name string, into any) error {
	return b.call(path, "DBus.Properties.Get", "org.freedesktop.systemd1."+of, name).Store(into)
}

// manager is where systemd tells of itself.
const manager = dbus.ObjectPath("/org/freedesktop/systemd1")

// ask asks the machine's systemd. A systemd that starts itself anew drops whoever asks it, and a unit may go while it is
// asked about: then ask asks again.
func (m *Machine) ask(question func(*bus) error) {
	m.T.Helper()
	ctx, end := context.WithTimeout(context.Background(), harness.Patience)
	defer end()
	for {
		err := m.askOnce(ctx, question)
		if err == nil {
			return
		}
		select {
		case <-m.ended:
			m.T.Fatalf("ask systemd: %v: the machine ended:\n%s", err, m.console())
		case <-ctx.Done():
			m.T.Fatalf("ask systemd: %v", err)
		case <-time.After(10 * time.Millisecond):
		}
	}
}

func (m *Machine) askOnce(ctx context.Context, question func(*bus) error) error {
	conn, err := dbus.Dial("unix:path="+m.Inside(busSocket), dbus.WithContext(ctx))
	if err != nil {
		return err
	}
	defer func() { _ = conn.Close() }() // the answer is in, or the error is told
	if err := conn.Auth(nil); err != nil {
		return err
	}
	if err := conn.Hello(); err != nil {
		return err
	}
	return question(&bus{ctx, conn})
}

// A listed unit is what systemd's list has of one.
type listed struct {
	Name, Description, Load, Active, Sub, Follows string

	Path    dbus.ObjectPath
	Job     uint32 // what systemd has still to do with it; 0 for nothing
	JobType string
	JobPath dbus.ObjectPath
}

// Units waits until systemd has nothing left to do. It returns a line for every unit that is active or failed, and for
// every unit whose file is newer than what systemd read. Units that are inactive come and go in systemd's memory.
func (m *Machine) Units() []string {
	m.T.Helper()
	own := m.ownUnits()
	for deadline := time.Now().Add(harness.Patience); ; time.Sleep(20 * time.Millisecond) {
		var all []listed
		var stale []string
		m.ask(func(b *bus) (err error) {
			if err = b.call(manager, "systemd1.Manager.ListUnits").Store(&all); err == nil {
				stale, err = b.stale(own)
			}
			return err
		})
		pending := m.unsettled(all)
		if pending == "" {
			return unitLines(all, stale)
		}
		if time.Now().After(deadline) {
			m.T.Fatalf("systemd does not come to rest: %s", pending)
		}
	}
}

// stale lists, of the units that some patterns name, those whose files are newer than what systemd read.
func (b *bus) stale(patterns []string) ([]string, error) {
	if len(patterns) == 0 { // they would name all
		return nil, nil
	}
	var units []listed
	if err := b.call(manager, "systemd1.Manager.ListUnitsByPatterns", []string{}, patterns).Store(&units); err != nil {
		return nil, err
	}
	var stale []string
	for _, u := range units {
		var is bool
		if err := b.property(u.Path, "Unit", "NeedDaemonReload", &is); err != nil {
			return nil, err
		}
		if is {
			stale = append(stale, u.Name)
		}
	}
	return stale, nil
}

func unitLines(all []listed, stale []string) []string {
	var lines []string
	for _, u := range all {
		if u.Active != "inactive" && !fleeting(u.Name) {
			lines = append(lines, strings.Join([]string{"unit", u.Name, u.Load, u.Active, u.Sub}, " "))
		}
	}
	for _, name := range stale {
		lines = append(lines, "stale unit Id="+name+" NeedDaemonReload=yes")
	}
	slices.Sort(lines)
	return lines
}
