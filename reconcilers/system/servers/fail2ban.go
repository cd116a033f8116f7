package servers

var _ = add(&Server{
	Name: "Fail2ban", Units: "fail2ban", Settings: "/etc/fail2ban/jail.* /etc/fail2ban/fail2ban.* /etc/fail2ban/*.d/*.conf /etc/fail2ban/*.d/*.local",
})
