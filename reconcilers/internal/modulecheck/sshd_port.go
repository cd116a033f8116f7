package modulecheck

import (
	"cmp"
	"context"
	"slices"
	"strconv"
	"strings"

	"golem/reconcilers/host"
	"golem/reconcilers/internal/system/sockets"
	"golem/reconcilers/internal/system/sshd"
	"golem/reconcilers/internal/system/systemd"
	"golem/reconcilers/internal/system/ufw"
)

// port returns the port in the text, or 0.
func (d *dropIn) port() int {
	number, _ := strconv.Atoi(strings.Join(wordsOf(d.lines, "port"), "")) // the module writes one number, or no line
	return number
}

// checkNewPort fails if sshd could not move to the text's port, or nobody could reach it there.
func (d *dropIn) checkNewPort(ctx context.Context) error {
	if d.port() == 0 {
		return nil
	}
	if err := d.checkOtherPorts(ctx, sshd.ConfigFile); err != nil { // the module removes the lines of that file afterwards
		return err
	}
	switch program, isSshd := d.holderOfPort(ctx); {
	case isSshd:
	case program != "":
		return object("Another program listens on port %d, so sshd could not start: %s. Choose another port.", d.port(), host.Quoted(program))
	case ufw.Read(d.root).Closes("tcp", d.port()):
		return object("ufw closes port %d, so this would lock you out. First run: ufw allow %[1]d/tcp", d.port())
	}
	return nil
}

// checkListens fails unless a running sshd has the text's port, and no other.
func (d *dropIn) checkListens(ctx context.Context) error {
	if d.port() == 0 {
		return nil
	}
	if err := d.checkOtherPorts(ctx, ""); err != nil {
		return err
	}
	if _, isSshd := d.holderOfPort(ctx); !isSshd && d.systemctlAgrees(ctx, "is-active", "ssh.service", "ssh.socket") {
		return object("sshd does not listen on port %d. Look for ListenAddress in %s.", d.port(), sshd.ConfigFile)
	}
	return nil
}

// checkOtherPorts fails if a file, except the named one, has a second port: such lines add up.
func (d *dropIn) checkOtherPorts(ctx context.Context, exceptFile string) error {
	for _, line := range hostLines(d.now, "Port") {
		isSecond := line.File != exceptFile && line.Words[0] != strconv.Itoa(d.port())
		if isSecond && !d.systemctlAgrees(ctx, "is-enabled", "ssh.socket") {
			return object("%s gives sshd a second port. Remove its line %q.", host.Quoted(line.File), line.Text)
		}
	}
	return nil
}

// holderOfPort returns the program that listens on the text's port, or "", and whether it is sshd or its socket.
func (d *dropIn) holderOfPort(ctx context.Context) (program string, isSshd bool) {
	all := sockets.Listeners(d.host, func(l sockets.Listener) bool { return l.Protocol == "tcp" && l.Number == d.port() })
	if len(all) == 0 {
		return "", false
	}
	isSshd = slices.ContainsFunc(all, func(l sockets.Listener) bool { return l.Program == "sshd" })
	if !isSshd && d.systemctlAgrees(ctx, "is-active", "ssh.socket") {
		out, err := systemd.Query(ctx, d.host, "show", "--property=Listen", "--value", "ssh.socket")
		isSshd = err == nil && strings.Contains(string(out.Stdout), ":"+strconv.Itoa(d.port())+" ")
	}
	return cmp.Or(all[0].Program, "unknown"), isSshd
}

// systemctlAgrees asks a question like is-active of some units.
func (d *dropIn) systemctlAgrees(ctx context.Context, question string, units ...string) bool {
	_, err := systemd.Query(ctx, d.host, append([]string{question, "--quiet"}, units...)...)
	return err == nil
}
