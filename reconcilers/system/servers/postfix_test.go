package servers

import "testing"

func TestPostfixNeedsAStartOnlyForAnotherValue(t *testing.T) {
	const (
		main, master = "/etc/postfix/main.cf", "/etc/postfix/master.cf"
		smtpd        = " inet n - y - - smtpd\n"
	)
	interfaces := Verdict{Need: NeedsStart, Setting: "inet_interfaces"}
	for _, c := range []struct {
		name, file, before, after string
		want                      Verdict
	}{
		{"a default spelled out", main, "biff = no\n", "inet_interfaces = all\n", Verdict{}},
		{"other separators", main, "inet_interfaces = a, b\n", "inet_interfaces=a\n# and\n\tb\n", Verdict{}},
		{"a continued line", main, "inet_interfaces = a\n b\n", "inet_interfaces = a\n c\n", interfaces},
		{"a removal", main, "inet_interfaces = a\n", "", interfaces},
		{"a reference", main, "myhostname = a\ninet_interfaces = $(myhostname)\n", "myhostname = b\ninet_interfaces = $(myhostname)\n", interfaces},
		{"a loop", main, "", "inet_interfaces = $inet_interfaces $inet_interfaces\n", interfaces},
		{"a service's option", master, "smtp" + smtpd, "smtp" + smtpd + " -o syslog_name=x\n", Verdict{}},
	} {
		got := OfUnit("postfix").VerdictOnFile(t.Context(), nil, "postfix.service", c.file, c.before, c.after)
		if got.Need != c.want.Need || got.Setting != c.want.Setting || got.Err != nil {
			t.Errorf("%s: got %+v, want %+v", c.name, got, c.want)
		}
	}
}
