package reloads

import "golem/e2e/internal/machine"

// smtp defines a function that sends commands in one session, each after the answer to the one before, and prints the answers.
const smtp = `smtp() {
	exec 3<>/dev/tcp/127.0.0.1/25
	for command in "$@" ''; do
		while read -r -t 10 -u 3 line; do
			echo "$line"
			case $line in ???-*) ;; *) break ;; esac
		done
		[ -z "$command" ] || (printf '%b\r\n' "$command" >&3) || break
	done | sed -E 's/(queued as|id=).*|..., [0-9]+ ... 20.*//'
	exec 3>&-
}
`

const (
	smtpEnvelope = `'EHLO client.test' 'MAIL FROM:<ann@localhost>' 'RCPT TO:<root@localhost>'`
	greetSMTP    = "exec 3<>/dev/tcp/127.0.0.1/25; expect '220 '\n"
	quickSMTP    = greetSMTP + `printf 'QUIT\r\n' >&3; expect '221 '`
	// openSMTP stops in the middle of a message.
	openSMTP = greetSMTP + `send() { printf '%b\r\n' "$1" >&3; expect "$2"; }
send 'HELO client.test' '250 '; send 'MAIL FROM:<ann@localhost>' '250 '; send 'RCPT TO:<root@localhost>' '250 '; send DATA '354 '
printf 'Subject: slow\r\n\r\n' >&3; hold; send 'text\r\n.' '250 '`
	// heldMail prints the message that a client has sent, which a rule of the settings keeps in the queue.
	heldMail = `postsuper -d ALL 2>/dev/null; smtp 'EHLO client.test' 'MAIL FROM:<ann@localhost>' 'RCPT TO:<root+hold@localhost>' DATA \
'Bcc: eve@localhost\r\nX-Site: 1\r\n\r\ntext\r\n.'; postcat -ehb /var/spool/postfix/hold/* | grep -E '^(sender|recipient|Bcc|X-|text)'`
)

var newBanner = change{add: "smtpd_banner = $myhostname ESMTP\n  new", isCommon: true}

func postfixTrials() []trial {
	trials := []trial{{name: "in use", state: smtp + heldMail, keeps: `postqueue -j | grep '"hold"'`, change: newBanner}}
	if machine.IsDebian13OrNewer { // there the session outlives its service
		return trials
	}
	loopbackOnly := change{files: map[string]string{"/etc/postfix/master.cf": "< /root/loopback.cf"}}
	return append(trials, trial{name: "another address", change: loopbackOnly, loss: "ends the sessions on a port"})
}

var _ = add(server{
	name: "Postfix", unit: "postfix", file: "/etc/postfix/main.cf",
	setup: `DEBIAN_FRONTEND=noninteractive apt-get install -y --no-install-recommends postfix
make_certificate old /etc/postfix/tls; make_certificate new /etc/postfix/tls; cp /etc/postfix/tls/{old,site}.pem; mkdir /srv/authorities
cp /etc/postfix/tls/old.crt /srv/authorities/old.pem; openssl rehash /srv/authorities
sed 's/^smtp  *inet/127.0.0.1:smtp inet/' /etc/postfix/master.cf >/root/loopback.cf
sed 's/^smtp  *inet.*/&\n  -o smtpd_tls_security_level=encrypt/' /etc/postfix/master.cf >/root/option.cf
cat >/etc/postfix/main.cf <<'END'
compatibility_level = 3.6
myhostname = host1.test
alias_maps =
mynetworks = 127.0.0.0/8
smtpd_peername_lookup = no
smtpd_recipient_restrictions = check_recipient_access inline:{root+hold@localhost=HOLD}
recipient_delimiter = +
smtpd_tls_cert_file = /etc/postfix/tls/site.pem
smtpd_tls_security_level = may
inet_interfaces = 127.0.0.1,
  [::1]
END`,
	// A start leaves old copies in the chroot. A missing milter makes the greeting an error.
	ready:  "grep -q CApath /etc/postfix/main.cf || rm -rf /var/spool/postfix/srv; exec 3<>/dev/tcp/127.0.0.1/25; read -t 10 -u 3",
	says:   smtp + "smtp " + smtpEnvelope + " 'RCPT TO:<nobody-here@localhost>' 'RCPT TO:<bob@example.test>' 'RCPT TO:<bob>'",
	source: "postconf -d of version 3.7, shuffled: the first that an SMTP client or the queue shows; then those that postconf(5) marks, and master.cf",
	settings: []change{
		{add: "smtputf8_enable = no"},
		{add: "syslog_name = site", shows: `grep -c site <(journalctl -qb _PID=$(pgrep -x master) -n 1 -o short) || true`},
		{add: "canonical_maps = inline:{ann@localhost=anna@localhost}", shows: heldMail},
		{add: "smtpd_relay_restrictions = reject_unauth_destination", isCommon: true},
		{add: "smtpd_discard_ehlo_keyword_address_maps = static:dsn"},
		{add: "smtpd_milters = inet:127.0.0.1:8891"},
		{add: "smtpd_end_of_data_restrictions = reject", shows: heldMail},
		{add: "myhostname = mail.test", isCommon: true},
		{add: "strict_rfc821_envelopes = yes", shows: "smtp 'HELO client.test' 'MAIL FROM:ann@localhost'"},
		{add: "body_checks = regexp:{{/text/ REPLACE text of the site}}", shows: heldMail},
		{add: "virtual_mailbox_domains = example.test\nvirtual_mailbox_maps = inline:{ann@example.test=ann/}", isCommon: true},
		{add: "message_drop_headers = x-site", shows: heldMail},
		{add: "smtpd_reject_footer = Call us"},
		{add: "recipient_delimiter = -", shows: "smtp 'HELO client.test' 'MAIL FROM:<>' 'RCPT TO:<root-x@localhost>'"},
		{add: "smtpd_authorized_xclient_hosts = 127.0.0.1"},
		newBanner,
		{add: "message_size_limit = 25000000", isCommon: true},
		{name: "inet_interfaces", from: "  [::1]", to: "  127.0.0.1"},
		{add: "inet_protocols = ipv4\ninet_interfaces = 127.0.0.1"},
		{add: "tcp_windowsize = 20000", shows: "ss -Hltm 'sport = 25' | grep -o 'rb[0-9]*'"},
		{add: "import_environment = MAIL_CONFIG TZ SITE=new", shows: `tr '\0' '\n' </proc/$(pgrep -nx qmgr)/environ | grep SITE`},
		{add: "smtp_tls_CApath = /srv/authorities", shows: "ls /var/spool/postfix/srv/authorities/*.0"},
		{name: "an option in master.cf", files: map[string]string{"/etc/postfix/master.cf": "< /root/option.cf"}, isCommon: true},
		{
			name: "a renewed certificate", files: map[string]string{"/etc/postfix/tls/site.pem": "< /etc/postfix/tls/new.pem"},
			shows: "certificate 25 -starttls smtp", isCommon: true,
		},
	},
	clients: clients{quick: quickSMTP, open: openSMTP},
	trials:  postfixTrials(),
})
