package sandbox

import (
	"context"
	_ "embed" // boot.sh
	"errors"
	"fmt"
	"net/netip"
	"os"
	"slices"
	"strconv"
	"strings"

	"golem/internal/pattern"
	"golem/internal/phrases"
)

// OfflineAddress and OfflineInterface stand in for a server's address and interface, in a container without a network.
const (
	OfflineAddress   = "192.0.2.10"
	OfflineInterface = "eth0"
)

// capabilities are needed by firewalls, by sandboxed units, and to record packages' scripts. They hold only
// within the user namespace.
const capabilities = "AUDIT_WRITE,DAC_READ_SEARCH,IPC_LOCK,MKNOD,NET_ADMIN,NET_RAW,SYS_ADMIN,SYS_CHROOT,SYS_NICE,SYS_PTRACE,SYS_RESOURCE"

// UnavailableUnits need the kernel, the clock, hardware, or containers of their own. systemd skips them in the container.
var UnavailableUnits = strings.Fields(`apparmor.service auditd.service chrony.service containerd.service docker.service docker.socket
	irqbalance.service ntpsec.service podman.service podman.socket podman-auto-update.service podman-restart.service
	qemu-guest-agent.service smartmontools.service systemd-modules-load.service systemd-sysctl.service systemd-timesyncd.service
	systemd-udevd.service fstrim.timer chronyd.service ntp.service ntpd.service smartd.service`)

//go:embed boot.sh
var bootScript string

// A Container is one throw-away Debian. Call PrepareImage, Boot and ProvidePackages, and finally Remove or Keep.
type Container struct {
	Name string

	podman        *Podman
	lease         lease
	hasNetwork    bool
	image, volume string
	failedAtBoot  []string // the units that fail without any scroll
}

// NewContainer reserves a container, and removes the containers of killed tests.
func (p *Podman) NewContainer(ctx context.Context, hasNetwork bool) (*Container, error) {
	l, err := p.newLease(ctx)
	if err != nil {
		return nil, err
	}
	return &Container{Name: l.containerName(), podman: p, lease: l, hasNetwork: hasNetwork}, nil
}

// TempDir returns a private directory of the caller that lasts until Remove or Keep. The container cannot see it.
func (c *Container) TempDir() string { return c.lease.dir.Name() }

// Remove removes the container, however far it got.
func (c *Container) Remove(ctx context.Context) error { return c.podman.removeLeased(ctx, c.lease) }

// Keep leaves the container to the user, with the uploaded golem in its PATH. No later test removes the container.
func (c *Container) Keep(ctx context.Context) error {
	if _, err := c.shell(ctx, "ln -sf /var/lib/golem/planroom.db.bin/golem-* /usr/local/sbin/golem"); err != nil {
		return errors.Join(fmt.Errorf("enter the kept container %s: %w", c.Name, err), c.lease.release())
	}
	return c.lease.release()
}

// ExecCommand returns the start of a command line that runs a program in the container.
func (c *Container) ExecCommand() []string {
	// podman looks for its detach keys even in binary input.
	return []string{"podman", "exec", "--interactive", "--detach-keys=", c.Name}
}

var notInHostname = pattern.Of(`[^A-Za-z0-9.-]`)

// An Identity describes the host that a container stands in for.
type Identity struct {
	Hostname string
	// Own are the host's addresses. The container has them, so no connection to one of them leaves it.
	Own []netip.Addr
	// Others are the addresses of the other hosts. Without a network, a connection to one of them fails with "No route to
	// host", and to any other address with "Network is unreachable".
	Others []netip.Addr
}

// arguments returns the addresses as boot.sh takes them.
func (id Identity) arguments() (args []string) {
	for _, ip := range id.Own {
		args = append(args, "own="+ip.String())
	}
	for _, ip := range id.Others {
		args = append(args, "other="+ip.String())
	}
	return args
}

// Boot starts the container, and waits for the end of its boot.
func (c *Container) Boot(ctx context.Context, id Identity) error {
	hostname := fmt.Sprintf("%.63s", notInHostname().ReplaceAllString(id.Hostname, "-"))
	network, address := "none", OfflineAddress
	if c.hasNetwork {
		network, address = "private", ""
	}
	args := slices.Concat([]string{"create"}, commonFlags(c.Name), c.podman.userFlags, anyAddressFlags(), []string{
		"--tty", "--systemd", "always", "--cap-add", capabilities, "--hostname", hostname, "--no-hosts",
		"--network", network, "--http-proxy=" + strconv.FormatBool(c.hasNetwork),
		"--volume", c.volume + ":" + packagesDir + ":ro",
		c.image, "-ec", bootScript, "sh", hostname, address,
	}, id.arguments(), UnavailableUnits)
	_, err := c.podman.run(context.WithoutCancel(ctx), args...) // a killed podman can leave half a container
	if err == nil {
		c.failedAtBoot, err = c.start(ctx)
	}
	if err != nil {
		return phrases.WrapWithHint(fmt.Errorf("boot the container: %w", err), c.bootHint(err))
	}
	return nil
}

// anyAddressFlags let a server in the container listen on the real host's addresses.
func anyAddressFlags() []string {
	flags := []string{"--sysctl", "net.ipv4.ip_nonlocal_bind=1"}
	if _, err := os.Stat("/proc/sys/net/ipv6"); err == nil {
		flags = append(flags, "--sysctl", "net.ipv6.ip_nonlocal_bind=1")
	}
	return flags
}

func (c *Container) bootHint(err error) string {
	if c.hasNetwork && (strings.Contains(err.Error(), "slirp4netns") || strings.Contains(err.Error(), "pasta")) {
		return "--network needs a helper of podman: sudo apt-get install slirp4netns passt"
	}
	if strings.Contains(err.Error(), "control group") || strings.Contains(err.Error(), "cgroup") {
		return "systemd needs a control group that you own: log in directly and not by su, or use systemd-run --user --scope golem test"
	}
	return "check that podman can run a container here: podman run --rm " + c.image + " true"
}

// Restart shuts the container down, within five minutes, and boots it again.
func (c *Container) Restart(ctx context.Context) error {
	if _, err := c.podman.run(ctx, "stop", "--time", "300", c.Name); err != nil {
		return fmt.Errorf("stop the container: %w", err)
	}
	if _, err := c.start(ctx); err != nil {
		return fmt.Errorf("boot the container again: %w", err)
	}
	return nil
}

// awaitBootScript waits until systemd has started all units, and prints the names of the failed units.
const awaitBootScript = `state=$(timeout 300 sh -c 'until [ -S /run/systemd/private ]; do sleep .02; done; systemctl is-system-running --wait') || true
case $state in
running) ;;
degraded) systemctl --failed --plain --no-legend | cut -d" " -f1 ;;
*) systemctl list-jobs --no-legend | grep running >&2 || true; echo "the boot did not finish: systemd is ${state:-still starting}" >&2; exit 1 ;;
esac`

// start boots the container, and returns the units that have failed.
func (c *Container) start(ctx context.Context) (failed []string, err error) {
	if c.podman.userFlags != nil && os.Geteuid() == 0 {
		if err := c.delegateCgroup(context.WithoutCancel(ctx)); err != nil {
			return nil, err
		}
	}
	if _, err := c.podman.run(context.WithoutCancel(ctx), "start", c.Name); err != nil {
		return nil, err
	}
	out, err := c.shell(ctx, awaitBootScript)
	if err != nil && ctx.Err() == nil {
		console, logErr := c.podman.run(ctx, "logs", "--tail", "5", c.Name)
		return nil, errors.Join(fmt.Errorf("%w\n%s", err, terminalCodes().ReplaceAllString(console, "")), logErr)
	}
	return strings.Fields(out), err
}

var terminalCodes = pattern.Of(`\x1b\[[0-9;?!]*[a-zA-Z]|\r`)

// MakeDirs creates directories in the container, with their parents.
func (c *Container) MakeDirs(ctx context.Context, dirs []string) error {
	if len(dirs) == 0 {
		return nil
	}
	if _, err := c.shell(ctx, `mkdir -p -- "$@"`, dirs...); err != nil {
		return fmt.Errorf("create directories in the container: %w", err)
	}
	return nil
}

// shell runs one of this package's scripts in the container.
func (c *Container) shell(ctx context.Context, script string, args ...string) (string, error) {
	return c.podman.run(ctx, append([]string{"exec", c.Name, "sh", "-ec", script, "sh"}, args...)...)
}
