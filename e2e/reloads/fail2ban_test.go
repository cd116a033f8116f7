package reloads

const (
	banAddress = "fail2ban-client set sshd banip 192.0.2.7"
	isBanned   = "nft list ruleset | grep 192.0.2.7"
	// banInFiles replaces the firewall by files, which are quicker. Like a firewall's action, it uses the port only at its start.
	banInFiles = `cd /etc/fail2ban; sed -i 's/= nftables/= files/' jail.d/site.conf; mkdir /run/bans
cat >action.d/files.conf <<'END'
[Definition]
actionstart = echo <verdict> <protocol> <port> >/run/bans/<name>
actionstop = rm -f /run/bans/<name>
actionban = echo <ip> >>/run/bans/<name>
[Init]
verdict = reject
END
sed s/reject/drop/ action.d/files.conf >action.d/drop.conf`
)

// jailOption appends a line to the jail sshd, which fail2ban-client then shows.
func jailOption(name, value string) change {
	return change{add: name + " = " + value, shows: "fail2ban-client get sshd " + name}
}

func fail2banOption(name, value, shows string) change {
	return change{name: name, files: map[string]string{"/etc/fail2ban/fail2ban.local": "[DEFAULT]\n" + name + " = " + value + "\n"}, shows: shows}
}

var (
	fewerRetries = change{add: "maxretry = 2", shows: "fail2ban-client get sshd maxretry", isCommon: true}
	banAllPorts  = change{add: "banaction = nftables-allports"}
	newJail      = change{
		name: "a new jail", add: "[pam-generic]\nenabled = true\nbackend = polling\nlogpath = /var/log/auth.log",
		shows: "fail2ban-client get pam-generic actions", isCommon: true,
	}
)

var _ = add(server{
	name: "Fail2ban", unit: "fail2ban", file: "/etc/fail2ban/jail.local",
	setup: `touch /var/log/auth.log /var/log/other.log
printf '[DEFAULT]\nbanaction = nftables\nbantime = 1d\n[sshd]\nbackend = polling\nlogpath = /var/log/auth.log\n' >/etc/fail2ban/jail.d/site.conf
printf '[sshd]\nignoreself = true\nbantime.increment = true\n' >/etc/fail2ban/jail.local`,
	ready:    banAddress + " && if [ -d /run/bans ]; then grep 192.0.2.7 /run/bans/sshd; else " + isBanned + "; fi",
	harmless: banInFiles, says: "sort -u /run/bans/sshd",
	source: "jail.conf(5): the options of the server and of a jail that fail2ban-client or the firewall shows, with one action and one filter",
	settings: []change{
		fewerRetries, newJail,
		{add: "banaction = drop"},
		{add: "bantime = 2d", shows: "fail2ban-client get sshd bantime", isCommon: true},
		{add: "findtime = 1h", shows: "fail2ban-client get sshd findtime", isCommon: true},
		{add: "ignoreip = 127.0.0.1/8 198.51.100.0/24", shows: "fail2ban-client get sshd ignoreip | cut -c4- | sort", isCommon: true},
		{name: "a repeated port", add: "enabled = true\nport = ssh\nmaxretry = 3", shows: "fail2ban-client get sshd maxretry", isCommon: true},
		{add: "port = 2222"},
		{add: "protocol = udp"},
		{add: "action = %(action_)s\n  dummy", shows: "fail2ban-client get sshd actions"},
		{add: "mode = aggressive", shows: "fail2ban-client get sshd failregex"},
		{add: "filter = dropbear", shows: "fail2ban-client get sshd prefregex; fail2ban-client get sshd failregex"},
		{add: "backend = systemd", shows: "fail2ban-client get sshd logpath"},
		{name: "ignoreself", from: "ignoreself = true", to: "ignoreself = false", shows: "fail2ban-client get sshd ignoreself"},
		{name: "no bantime.increment", from: "bantime.increment = true", shows: "fail2ban-client get sshd bantime.increment"},
		jailOption("logpath", "/var/log/other.log"), jailOption("logencoding", "latin-1"), jailOption("usedns", "no"),
		jailOption("ignorecommand", "/bin/false"), jailOption("maxmatches", "2"), jailOption("ignoreregex", "for backup"),
		{name: "an action's file", files: map[string]string{"/etc/fail2ban/action.d/files.local": "[Init]\nverdict = drop\n"}},
		{
			name: "failregex", files: map[string]string{"/etc/fail2ban/filter.d/sshd.local": "[Definition]\nfailregex = ^Bad <HOST>\n"},
			shows: "fail2ban-client get sshd failregex",
		},
		fail2banOption("loglevel", "NOTICE", "fail2ban-client get loglevel"),
		fail2banOption("logtarget", "/var/log/bans.log", "fail2ban-client get logtarget"),
		fail2banOption("dbpurgeage", "7d", "fail2ban-client get dbpurgeage"),
		fail2banOption("dbfile", "/var/lib/fail2ban/other.sqlite3", "fail2ban-client get dbfile"),
		fail2banOption("pidfile", "/run/fail2ban/other.pid", "ls /run/fail2ban"),
	},
	trials: []trial{
		{name: "in use", keeps: isBanned, change: fewerRetries},
		{name: "another action", keeps: isBanned, change: banAllPorts, loss: "break the server"},
		{
			name: "an action that is not loaded", keeps: isBanned, change: fewerRetries, loss: "break the server",
			state: `printf '[sshd]\nbanaction = nftables-allports\n' >/etc/fail2ban/jail.d/later.local`,
		},
		{
			name: "with an address ignored by hand", change: fewerRetries, loss: "undoes the commands of fail2ban-client",
			state: "fail2ban-client set sshd addignoreip 198.51.100.9", keeps: "fail2ban-client get sshd ignoreip | grep 198.51.100.9",
		},
	},
})
