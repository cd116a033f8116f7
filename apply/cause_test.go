package apply

import "testing"

// TestTheLineOfALogThatSaysWhy has logs as journalctl --output=cat prints them.
func TestTheLineOfALogThatSaysWhy(t *testing.T) {
	for want, log := range map[string][]string{
		`nginx: [emerg] invalid parameter "htp2" in /etc/nginx/sites-enabled/site:2`: {
			"Starting nginx.service - A high performance web server and a reverse proxy server...",
			`nginx: [emerg] invalid parameter "htp2" in /etc/nginx/sites-enabled/site:2`,
			"nginx: configuration file /etc/nginx/nginx.conf test failed",
			"nginx.service: Control process exited, code=exited, status=1/FAILURE",
			"nginx.service: Failed with result 'exit-code'.",
			"Failed to start nginx.service - A high performance web server and a reverse proxy server.",
		},
		"/etc/ssh/sshd_config: line 12: Bad configuration option: PermitRoot": {
			"error: an older start's",
			"ssh.service: Scheduled restart job, restart counter is at 4.",
			"Starting ssh.service - OpenBSD Secure Shell server...",
			"/etc/ssh/sshd_config: line 12: Bad configuration option: PermitRoot",
			"/etc/ssh/sshd_config: terminating, 1 bad configuration options",
			"ssh.service: Control process exited, code=exited, status=255/EXCEPTION",
			"Stopped ssh.service - OpenBSD Secure Shell server.",
			"Starting ssh.service - OpenBSD Secure Shell server...",
			"ssh.service: Start request repeated too quickly.",
		},
		"out of paper": {"Started own.service.", "warming up", "out of paper", "own.service: Main process exited, code=exited, status=7/NOTRUNNING"},
		"":             {"Started own.service.", "own.service: Failed with result 'exit-code'.", "(its log is not shown: what it runs with is sensitive)"},
	} {
		if got := causeLine(log); got != want {
			t.Errorf("%q, want %q", got, want)
		}
	}
}
