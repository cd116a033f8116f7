package effect

import "testing"

func TestOnlyALoggedErrorAboutLoadingAChangedFileFailsTheApply(t *testing.T) {
	changed := []string{"/etc/app/a.conf"}
	for want, lines := range map[string][]string{
		"fails": {
			`03:04:05 cannot parse /etc/app/a.conf line 1: bad client section`,
			`cannot parse /etc/app/a.conf line 1: unknown statement`,
			`error: /etc/app/a.conf:3: field remote_writ not found in App::Config`,
			`failed to read options /etc/app/a.conf`,
			`failed to load names from /etc/app/a.conf: Permission denied`,
			`ERROR: Can not open file /etc/app/a.conf for reading`,
			`level=error msg="Error reloading config" err="couldn't load configuration (--config.file=\"/etc/app/a.conf\")"`,
			`2026/01/02 03:04:05 [emerg] 7#7: unknown directive "client_max" in /etc/app/a.conf:3`,
			`error: /etc/app/a.conf:3: unknown option 'allow-query-x'`,
			`Error found at /etc/app/a.conf:2.`,
			`error: /etc/app/a.conf:3: unknown option "debug"`,
		},
		"quoted": {
			`zone office.test/IN: not loaded due to errors.`,
			`[emerg] 7#7: bind() to 0.0.0.0:22 failed (98: Address already in use)`,
			`error: cannot parse /etc/app/a.conf.old`,
			`error: cannot parse /srv/etc/app/a.conf`,
			`error: /etc/app/a.conf:3: option x is deprecated`,
			`/etc/app/a.conf: line 3: Warning: Unknown token: x.`,
			`postconf: warning: /etc/app/a.conf: unused parameter: smtpd_baner=x`,
			`backup of /etc/app/a.conf failed`,
			`error: the connection to 10.0.0.1:5432 failed`,
		},
		"silent": {
			`error: bad client request`,
			`[client ::1:4711] could not open /etc/app/a.conf`,
			`error: cannot open /etc/app/a.conf, client: 2001:db8:1:2:3:4:5:6`,
			`error: request failed, cannot open: method=GET path=/etc/app/a.conf`,
			`2026-01-02 03:04:05 UTC [7] ann@shop STATEMENT:  select 'cannot load /etc/app/a.conf'`,
			`loading configuration from '/etc/app/a.conf'`,
			`read /etc/app/a.conf: 0 errors`,
			`loaded /etc/app/a.conf without errors`,
			`level=info msg="read /etc/app/a.conf" err=null`,
			`logging to /var/log/error.log`,
			`AH00558: Could not reliably determine the name. Set the 'ServerName' directive globally to suppress this message`,
			`3 passed, 0 failed`,
			`xfrd: error writing shutdown to main: Broken pipe`,
			`create_uring failed: falling back to libaio`,
			`[Warning] could not raise the limit`,
			`[error] 7#7: *1 open() "/etc/app/a.conf" failed (2: No such file or directory), client: 10.0.0.1, server: x`,
			`10.0.0.1 - - "GET /etc/app/a.conf?config+error HTTP/1.1" 404`,
			`Failed password for invalid user cannot load /etc/app/a.conf from 10.0.0.1 port 4 ssh2`,
			`Invalid user cannot load /etc/app/a.conf from 2001:db8::1 port 4`,
			`error: kex_exchange_identification: Connection closed by remote host`,
			`2026-01-02 03:04:05 UTC [7] ann@shop ERROR:  could not open file "/etc/app/a.conf" for reading`,
		},
	} {
		for _, text := range lines {
			got, line := "silent", logLine{text: text}
			if line.isError(changed) {
				got = map[bool]string{true: "quoted", false: "fails"}[line.rejectedFile(changed) == ""]
			}
			if got != want {
				t.Errorf("%s, want %s: %s", got, want, text)
			}
		}
	}
}

func TestAnErrorFingerprintIgnoresTimestampsButNotPortsOrPaths(t *testing.T) {
	for pair, want := range map[[2]string]bool{
		{"Mon Jan  2 03:04 [71] no IPv6", "Tue Feb 13 13:14 [802] no IPv6"}: true,
		{"bind() to 0.0.0.0:80 failed", "bind() to 0.0.0.0:81 failed"}:      false,
		{"cannot read /etc/site1", "cannot read /etc/site2"}:                false,
	} {
		if got := (logLine{text: pair[0]}).fingerprint() == (logLine{text: pair[1]}).fingerprint(); got != want {
			t.Errorf("%q: same is %t", pair, got)
		}
	}
}

func TestAFailedInotifyWatchDoesNotClaimThatAFileWasNeverOpened(t *testing.T) {
	if detectOpens([]string{t.TempDir() + "/missing"}).sawNone() {
		t.Error("a detector that watches nothing claims that nothing was opened")
	}
}

func TestAServerThatAsksForARestartOrRejectsAReloadIsUnderstood(t *testing.T) {
	for text, want := range map[string]string{
		`warning: to change inet_interfaces, stop and start Postfix`:                       "restart",
		`LOG:  parameter "shared_buffers" cannot be changed without restarting the server`: "restart",
		`option x requires a restart`:                                                      "restart",
		`10.0.0.1 "GET /restart required HTTP/1.1"`:                                        "",

		`worker 7 restarted`: "",

		`level=error msg="Error reloading config" err="error parsing config file: no field"`: "rejected",
		`ERROR: configuration reload failed`:                                                 "rejected",
		`error: cannot load config /etc/other.conf`:                                          "",
		`warning: could not load configuration of an old plugin`:                             "",
		`error: failed to load config from the cluster, will retry`:                          "",
		`error: failed to load module x`:                                                     "",
	} {
		got, line := "", logLine{text: text}
		if line.asksForRestart() {
			got = "restart"
		}
		if line.rejectsReload() {
			got += "rejected"
		}
		if got != want {
			t.Errorf("%q, want %q: %s", got, want, text)
		}
	}
}
