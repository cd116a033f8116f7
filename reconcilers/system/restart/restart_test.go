package restart

import (
	"fmt"
	"slices"
	"testing"
)

func TestServiceOverridesAreParsedFromNeedrestartsPerlConfig(t *testing.T) {
	const text = `$nrconf{override_rc}{qr(^forgotten)} = 0;
$nrconf{blacklist_rc} = { qr(^other) => 0 };
$nrconf{override_rc} = {
    # DBus; see the manual
    qr(^dbus) => 0,
    # qr(^commented) => 0,
    qr(^(a|b)@\d+\.service$) => 0, qr(^docker) => 0,
    qr(^(?!perl)) => 0,
};
$nrconf{override_rc}->{qr/^docker/} = 1;
`
	got := ""
	for _, o := range parseOverrides(text) {
		got += fmt.Sprintln(o.units, o.restarts)
	}
	if want := "^(a|b)@\\d+\\.service$ false\n^dbus false\n^docker true\n"; got != want {
		t.Errorf("got:\n%swant:\n%s", got, want)
	}
}

func TestEachInterpreterUsesOnlyItsOwnModules(t *testing.T) {
	const python, perl, php = "/usr/lib/python3/dist-packages/price.py", "/usr/lib/x86_64-linux-gnu/perl5/5.36/DBI.pm", "/usr/share/php/Twig/a.php"
	files := []string{python, perl, php, "/usr/share/doc/python3-price/README"}
	for program, want := range map[string][]string{
		"/usr/bin/python3.11": {python}, "/usr/lib/x86_64-linux-gnu/libpython3.11.so.1.0": {python},
		"/usr/bin/perl": {perl}, "/usr/sbin/php-fpm8.2": {php}, "/usr/bin/node_exporter": nil,
	} {
		var got []string
		for _, i := range interpreters {
			if i.runsIn([]use{{file: program}}) {
				got = append(got, i.modulesAmong(files)...)
			}
		}
		if !slices.Equal(got, want) {
			t.Errorf("%s uses %q, want %q", program, got, want)
		}
	}
}
