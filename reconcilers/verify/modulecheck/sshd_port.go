package modulecheck

import (
	"cmp"
	"context"
	"slices"
	"strconv"
	"strings"

	"golem/internal/pattern"
	"golem/reconcilers/host"
	"golem/reconcilers/system/sockets"
	"golem/reconcilers/system/sshd"
	"golem/reconcilers/system/systemd"
	"golem/reconcilers/system/ufw"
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
	if err := d.checkAddresses(ctx); err != nil && d.changesPort() {
		return err
	}
	switch program, isSshd := d.holderOfPort(ctx); {
	case isSshd:
		return nil
	case program != "":
		return object("Another program listens on port %d, so sshd could not start: %s. Choose another port.", d.port(), host.Quoted(program))
	case ufw.Read(d.root).Closes("tcp", d.port()):
		return object("ufw closes port %d, so this would lock you out. First run: ufw allow %[1]d/tcp", d.port())
	}
	return d.checkPortLabel()
}

func (d *dropIn) changesPort() bool {
	return !slices.Equal(wordsOf(d.lines, "port"), wordsOf(sshd.ParseLines(d.root.Read(dropInFile)), "port"))
}

// everyAddress matches the ways to write an address, or only a port, on which all interfaces listen.
var everyAddress = pattern.Of(`^((0\.0\.0\.0|\*|\[::\])(:\d+)?|::|\d+)$`)

// checkAddresses fails if sshd is meant for only some addresses, and runs under ssh.socket. The module's port then applies to all.
func (d *dropIn) checkAddresses(ctx context.Context) error {
	if d.port() == 0 || !d.systemctlAgrees(ctx, "is-enabled", "ssh.socket") {
		return nil
	}
	addresses := wordsOf(d.now.Lines("ListenAddress"), "listenaddress")
	if len(addresses) == 0 {
		addresses = d.socketAddresses(ctx)
	}
	if len(addresses) == 0 || slices.ContainsFunc(addresses, everyAddress().MatchString) {
		return nil
	}
	return object("sshd is meant to listen only on %s, but under ssh.socket the input port opens it on every address. "+
		"Remove that input, and write the port beside the address.", strings.Join(addresses, ", "))
}

// socketAddresses returns the addresses of ssh.socket, like "[::]:22". Before the boot, systemd tells none.
func (d *dropIn) socketAddresses(ctx context.Context) (addresses []string) {
	out, err := systemd.Query(ctx, d.host, "show", "--property=Listen", "--value", "ssh.socket")
	if err != nil {
		return nil
	}
	for line := range strings.Lines(string(out.Stdout)) {
		if address, _, hasType := strings.Cut(line, " "); hasType {
			addresses = append(addresses, address)
		}
	}
	return addresses
}

// checkListens fails unless a running sshd has the text's port, and no other.
func (d *dropIn) checkListens(ctx context.Context) error {
	if d.port() == 0 {
		return nil
	}
	if err := d.checkOtherPorts(ctx, ""); err != nil {
		return err
	}
	if _, isSshd := d.holderOfPort(ctx); !isSshd && d.systemctlAgrees(ctx, "is-active", "ssh.service", "sshd.service", "ssh.socket") {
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
		hasPort := func(address string) bool { return strings.HasSuffix(address, ":"+strconv.Itoa(d.port())) }
		isSshd = slices.ContainsFunc(d.socketAddresses(ctx), hasPort)
	}
	return cmp.Or(all[0].Program, "unknown"), isSshd
}

// systemctlAgrees asks a question like is-active of some units.
func (d *dropIn) systemctlAgrees(ctx context.Context, question string, units ...string) bool {
	_, err := systemd.Query(ctx, d.host, append([]string{question, "--quiet"}, units...)...)
	return err == nil
}
