package reloads

// eximMail prints the answers to a message, and its header in the queue.
const eximMail = `rm -f /var/spool/exim4/input/*; smtp ` + smtpEnvelope + ` DATA 'Subject: a subject of some length\r\n\r\ntext\r\n.'
grep -hoE 'Received: [a-z]+|spool_file_wireformat|^root@.*' /var/spool/exim4/input/*-H`

var eximBanner = change{add: "smtp_banner = host1.test new"}

var _ = add(server{
	name: "Exim", unit: "exim4", file: "/etc/exim4/exim4.conf.localmacros",
	setup: `make_certificate site /etc/exim4; chgrp Debian-exim /etc/exim4/site.pem; chmod 640 /etc/exim4/site.pem
printf '%s\n' queue_only 'MAIN_TLS_ENABLE = yes' 'MAIN_TLS_CERTKEY = /etc/exim4/site.pem' 'MAIN_HOST_LOOKUP =' >/etc/exim4/exim4.conf.localmacros`,
	ready: greetSMTP, says: smtp + "smtp " + smtpEnvelope + " 'RCPT TO:<root>' 'VRFY root' 'EXPN root' 'ETRN a.test'",
	isNeverUnasked: true,
	source:         "exim4 -bP of version 4.96, shuffled: the first that an SMTP client, ss or the queue shows; then Debian's own file",
	settings: []change{
		{add: "acl_smtp_quit = accept message = farewell", shows: "smtp QUIT"},
		{add: "header_line_maxsize = 20", shows: eximMail},
		{add: "smtp_accept_max_per_host = 1", shows: greetSMTP + "exec 4<&3; smtp | head -1"},
		{add: "sender_unqualified_hosts = *", shows: "smtp 'HELO client.test' 'MAIL FROM:<ann>'"},
		{add: "acl_smtp_starttls = deny", shows: "certificate 25 -starttls smtp"},
		{add: "received_header_text = Received: somewhere", shows: eximMail},
		{add: "tls_on_connect_ports = 465\ndaemon_smtp_ports = 25 : 465", shows: "certificate 465"},
		{add: "header_maxsize = 20", shows: eximMail},
		{add: "acl_smtp_vrfy = accept"},
		{add: "host_reject_connection = 127.0.0.2", shows: "nc -s 127.0.0.2 -w 5 127.0.0.1 25 <<<QUIT | head -1 | cut -c1-3"},
		{add: "dsn_advertise_hosts = *"},
		{add: "smtp_active_hostname = mail.test"},
		{add: "acl_smtp_predata = deny", shows: eximMail},
		{add: "pipelining_connect_advertise_hosts ="},
		{add: "strip_trailing_dot", shows: "smtp 'HELO client.test' 'MAIL FROM:<ann@localhost.>'"},
		{add: "acl_smtp_helo = deny"},
		{add: "acl_smtp_expn = accept"},
		{add: "smtp_connect_backlog = 77", shows: "ss -Hlt 'sport = 25' | awk '{print $3}'"},
		{add: "recipient_unqualified_hosts = *"},
		{add: "daemon_smtp_ports = 25 : 587"},
		eximBanner,
		{name: "dc_local_interfaces", files: map[string]string{"/etc/exim4/update-exim4.conf.conf": "+ dc_local_interfaces='0.0.0.0'"}},
	},
	// The port is closed for some milliseconds, so this client does nothing but connect.
	clients: clients{quick: "for i in {1..20}; do " + greetSMTP + "done", open: openSMTP},
	trials:  []trial{{name: "in use", change: eximBanner, loss: "refuses new connections"}},
})
