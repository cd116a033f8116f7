package servers

import "golem/internal/pattern"

var _ = add(&Server{
	Name: "Dovecot", Units: "dovecot", Packages: "dovecot-*", Settings: "/etc/dovecot/dovecot.conf",
	Log: Log{Refuses: pattern.Of(`error reading configuration`), Skips: pattern.Of(`listen\(.*\) failed`)},
})
