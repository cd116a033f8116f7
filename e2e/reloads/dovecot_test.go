package reloads

import "golem/e2e/internal/machine"

// imap defines a function that sends commands in one session, each after the answer to the one before, and prints the answers.
const imap = `imap() {
	exec 3<>/dev/tcp/127.0.0.1/143
	read -r -t 10 -u 3 line && echo "$line" || return
	for command; do
		printf 'a %s\r\n' "$command" >&3
		while read -r -t 10 -u 3 line; do
			echo "${line%% (0.*}"
			case $line in 'a '*) break ;; esac
		done
	done
	exec 3>&-
}
`

// inDovecot24 returns the second text on Debian 13, whose Dovecot has renamed many settings.
func inDovecot24(old, renamed string) string {
	if machine.IsDebian13OrNewer {
		return renamed
	}
	return old
}

const (
	keepSessions = "echo 'shutdown_clients = no' >/etc/dovecot/conf.d/98-sessions.conf"
	greetIMAP    = "exec 3<>/dev/tcp/127.0.0.1/143; expect '* OK'\n"
	logInToIMAP  = `printf 'a LOGIN ann secret\r\n' >&3; expect 'a OK'` + "\n"
	// useIMAPSession outlasts the ten idle seconds after which an old process ends its session.
	useIMAPSession = greetIMAP + logInToIMAP + `hold; sleep 10; printf 'b NOOP\r\n' >&3; expect 'b OK'`
	// inIMAPSession goes before a command that looks at the process of a session, which is $session.
	inIMAPSession = greetIMAP + logInToIMAP + "session=$(pgrep -nu ann)\n"
	// dovecotLog goes before a command that reads what a login has logged.
	dovecotLog = ": >/var/log/dovecot.log; imap 'LOGIN ann secret' LOGOUT >/dev/null; sleep 0.3; </var/log/dovecot.log "
)

var newGreeting = change{add: "login_greeting = Welcome", shows: imap + "imap", isCommon: true}

var _ = add(server{
	name: "Dovecot", unit: "dovecot", file: "/etc/dovecot/conf.d/99-site.conf",
	setup: `useradd -m ann; echo 'ann:{PLAIN}secret' >/etc/dovecot/users; make_certificate old /etc/dovecot/tls; make_certificate new /etc/dovecot/tls
cd /etc/dovecot; cp tls/old.pem tls/site.pem; sed -i '/^!include auth-system/d' conf.d/10-auth.conf; : >conf.d/10-ssl.conf
cat >conf.d/99-site.conf <<'END'
log_path = /var/log/dovecot.log
log_timestamp = "%Z "
ssl = yes
` + inDovecot24(`ssl_cert = </etc/dovecot/tls/site.pem
ssl_key = </etc/dovecot/tls/site.pem
passdb {
  driver = passwd-file
  args = /etc/dovecot/users
}
userdb {
  driver = passwd
}`, `ssl_server_cert_file = /etc/dovecot/tls/site.pem
ssl_server_key_file = /etc/dovecot/tls/site.pem
passdb passwd-file {
  passwd_file_path = /etc/dovecot/users
}
userdb passwd {
}`) + "\nEND",
	ready: greetIMAP, says: imap + `imap 'ID NIL' 'LOGIN ann secret' NAMESPACE 'LIST "" *' LOGOUT | sed 's/\[host1:.*//' | sort`,
	harmless: keepSessions,
	source:   "doveconf -d of version 2.3, shuffled: the first that a client or ps shows and that 2.4 has too; then the common ones",
	settings: []change{
		{add: "state_dir = /var/lib/dovecot-other", shows: "[ /run/dovecot/master.pid -nt /var/lib/dovecot-other/instances ] || echo used"},
		{
			add:   inDovecot24("import_environment = $import_environment TZ=JST-9", "import_environment {\n  TZ = JST-9\n}"),
			shows: dovecotLog + "grep -om1 ^JST",
		},
		{add: "auth_username_translation = nm"},
		{add: "auth_debug = yes", shows: dovecotLog + "grep -om1 'Debug'"},
		{add: "mail_access_groups = users", shows: inIMAPSession + "grep Groups /proc/$session/status"},
		{add: "mail_max_userip_connections = 1", shows: inIMAPSession + "exec 4<&3; imap 'LOGIN ann secret' | grep -o Maximum"},
		{add: "first_valid_uid = 5000"},
		{add: "auth_mechanisms = plain login"},
		{add: "ssl_min_protocol = TLSv1.3", shows: "certificate 993 -tls1_2"},
		{add: "mail_privileged_group = users", shows: inIMAPSession + "grep Gid /proc/$session/status"},
		{add: inDovecot24("imap_capability = +XSITE", "imap_capability {\n  XSITE = yes\n}")},
		{add: "ssl = no"},
		{add: "imap_logout_format = farewell", shows: dovecotLog + "grep -om1 farewell"},
		{add: "verbose_proctitle = yes", shows: inIMAPSession + `ps -o args= $session | cut -d' ' -f1,2`},
		{add: "base_dir = /run/dovecot-other"},
		{add: "login_log_format_elements = visitor=%{user}", shows: dovecotLog + "grep -om1 visitor"},
		{add: inDovecot24("imap_id_send = name site", "imap_id_send {\n  name = site\n}")},
		{add: "instance_name = site", shows: inIMAPSession + `ps -o args= $session | cut -d' ' -f1`},
		newGreeting,
		{add: "listen = 127.0.0.1"},
		{name: "a port", add: "service imap-login {\n  inet_listener imaps {\n    port = 1993\n  }\n}"},
		{name: "a socket's mode", add: "service auth {\n  unix_listener auth-userdb {\n    mode = 0660\n  }\n}"},
		{name: "anvil", add: "service anvil {\n  vsz_limit = 100M\n}", shows: "grep 'data size' /proc/$(pgrep -x anvil)/limits"},
		{
			name: "a renewed certificate", files: map[string]string{"/etc/dovecot/tls/site.pem": "< /etc/dovecot/tls/new.pem"},
			shows: "certificate 993", isCommon: true,
		},
	},
	// The row has no client with new connections, since each reload ends those that have not logged in yet. No setting avoids that.
	clients: clients{open: useIMAPSession},
	trials: []trial{
		{name: "by default", change: newGreeting, loss: "ends every session"},
		{name: "in use", setup: keepSessions, change: newGreeting},
		{name: "with a cure that is not loaded", state: keepSessions, change: newGreeting, loss: "ends every session"},
	},
})
