package backup

import (
	"context"
	"encoding/binary"
	"net/netip"
	"os"
	"path"
	"slices"
	"strconv"
	"strings"
	"time"

	"golem/internal/pattern"
	"golem/reconcilers/host"
	"golem/reconcilers/host/proc"
)

// A Redis that saves nothing to a disk loses all keys when it stops, and so does one whose save fails. So a backup asks first.

// A redisClient asks a Redis on its own port. golem has no password, so a server may refuse to answer.
type redisClient struct{ host *host.Host }

// redisSaveTimeout limits one save.
const redisSaveTimeout = 10 * time.Minute

// ask returns the server's replies, or "" if golem cannot reach it.
func (c redisClient) ask(ctx context.Context, p proc.Process, timeout time.Duration, commands ...string) string {
	at := ownAddress(p)
	if !at.IsValid() {
		return ""
	}
	out, err := c.host.Do(ctx, host.Command{
		Argv: []string{
			"nsenter", "--net=" + p.Path("ns/net"), "bash", "-ec", `exec 3<>"/dev/tcp/$0/$1"; cat >&3; cat <&3`, at.Addr().String(), strconv.Itoa(int(at.Port())),
		},
		Stdin: []byte(strings.Join(append(commands, "QUIT\r\n"), "\r\n")), Timeout: timeout, MaxOutput: 4096,
	})
	if err != nil {
		return ""
	}
	return string(out.Stdout)
}

// ownAddress returns the lowest port on which a process listens with IPv4.
func ownAddress(p proc.Process) (lowest netip.AddrPort) {
	const listening = "0A"
	own := p.Descriptors(0)
	for line := range strings.Lines(p.Read("net/tcp")) {
		// A line looks like "0: 0100007F:18EB 00000000:0000 0A 0:0 0:0 0 101 0 4711 …", with the socket's inode 4711.
		fields := strings.Fields(line)
		if len(fields) < 10 || fields[3] != listening || !slices.ContainsFunc(own, func(d proc.Descriptor) bool { return d.Target == "socket:["+fields[9]+"]" }) {
			continue
		}
		number, _ := strconv.ParseUint(strings.Replace(fields[1], ":", "", 1), 16, 64) // the kernel writes numbers
		ip := netip.AddrFrom4([4]byte(binary.NativeEndian.AppendUint32(nil, uint32(number>>16))))
		if ip.IsUnspecified() {
			ip = netip.AddrFrom4([4]byte{127, 0, 0, 1})
		}
		if !lowest.IsValid() || uint16(number) < lowest.Port() {
			lowest = netip.AddrPortFrom(ip, uint16(number))
		}
	}
	return lowest
}

var redisSettings = pattern.Of(`^\*2\r\n\$4\r\nsave\r\n\$[0-9]+\r\n(.*)\r\n\*2\r\n\$10\r\nappendonly\r\n\$[0-9]+\r\n(yes|no)\r\n`)

// savesToDisk reports whether a server saves its keys when it stops. If the server does not tell, the command that has started it does.
func (c redisClient) savesToDisk(ctx context.Context, p proc.Process, command string) bool {
	if found := redisSettings().FindStringSubmatch(c.ask(ctx, p, host.QueryTimeout, "CONFIG GET save", "CONFIG GET appendonly")); found != nil {
		return found[1] != "" || found[2] == "yes"
	}
	config := redisConfig{root: p.Path("root"), takesSnapshots: true}
	for i, part := range strings.Split(command, " --") {
		if i > 0 {
			config.readLine(part, 0)
			continue
		}
		for _, word := range redisWords(part) {
			if path.Ext(word) == ".conf" {
				config.readFile(word, 0)
			}
		}
	}
	return config.takesSnapshots || config.appends
}

// whyCannotSave makes a server save its keys. It returns "" unless the server says that this has failed.
func (c redisClient) whyCannotSave(ctx context.Context, p proc.Process) string {
	if reply, _, _ := strings.Cut(c.ask(ctx, p, redisSaveTimeout, "SAVE"), "\r"); strings.TrimSpace(reply) == "-ERR" {
		return "its SAVE fails, so it would lose its keys"
	}
	return ""
}

// A redisConfig has the settings of redis.conf that make the server write to a disk.
type redisConfig struct {
	root                    string // of the server's paths
	takesSnapshots, appends bool
}

// redisWords splits a line of redis.conf or of a shell. An empty text in quotes is no word.
func redisWords(line string) []string {
	return strings.FieldsFunc(line, func(r rune) bool { return strings.ContainsRune(" \t\r\n\"';", r) })
}

func (c *redisConfig) readLine(line string, depth int) {
	words := append(redisWords(line), "", "")
	switch strings.ToLower(words[0]) {
	case "save":
		_, err := strconv.Atoi(words[1])
		c.takesSnapshots = err == nil
	case "appendonly":
		c.appends = strings.EqualFold(words[1], "yes")
	case "include":
		c.readFile(words[1], depth+1)
	}
}

// readFile skips a file that it cannot read, so the server's default holds: it saves.
func (c *redisConfig) readFile(file string, depth int) {
	const maxDepth, maxSize = 3, 1 << 20
	info, err := os.Stat(c.root + path.Join("/", file))
	if isSmallFile := err == nil && info.Mode().IsRegular() && info.Size() <= maxSize; !isSmallFile || depth > maxDepth {
		return
	}
	text, _ := os.ReadFile(c.root + path.Join("/", file)) // as above
	for line := range strings.Lines(string(text)) {
		c.readLine(line, depth)
	}
}
