package secrets

import (
	"math/rand/v2"
	"slices"
	"strings"
	"testing"

	"github.com/rogpeppe/go-internal/txtar"
)

func TestSecretsInExamplesFromSoftwareManualsAreDetectedOrFlaggedForReview(t *testing.T) {
	manuals, err := txtar.ParseFile("testdata/manuals.txt")
	if err != nil || len(manuals.Files) != 40 {
		t.Fatalf("read forty files: %v", err)
	}
	for _, f := range manuals.Files {
		before, rest, _ := strings.Cut(string(f.Data), "«")
		secret, after, _ := strings.Cut(rest, "»")
		text := before + secret + after
		switch {
		case IsKeyFile(f.Name), slices.ContainsFunc(found(text), func(s string) bool { return strings.Contains(s, secret) }):
		case slices.Contains(Suspects(text), Suspect{strings.Count(before, "\n") + 1, secret}):
			t.Logf("%s is only suspected", f.Name)
		default:
			t.Errorf("the secret in %s is missed", f.Name)
		}
	}
}

func TestThePasswordsOfMailAndMonitoringAreFound(t *testing.T) {
	for text, want := range map[string]string{
		"ada:{PLAIN}hunter:1000:1000::/home/ada":          "hunter",
		"ada:{PLAIN}TopSecret:1000:1000":                  "TopSecret",
		"[mail.example.org]:587 ada@example.org:hunter\n": "hunter",
		"createUser ada SHA hunter AES \"gatherer\"\n":    "hunter gatherer",
		"echo hunter | gpg --batch --passphrase-fd 0 -c":  "hunter",
		"echo \"$KEY\" | gpg --passphrase-fd 0":           "",
		"example.org smtp:[mail.example.org]:587":         "",
		"echo ada | grep -f - /etc/passwd":                "",
	} {
		if got := strings.Join(found(text), " "); got != want {
			t.Errorf("in %q, the secrets are %q", text, got)
		}
	}
	for file, want := range map[string]bool{
		"/etc/pgbouncer/userlist.txt": true, "/etc/postfix/relay_passwords": true,
		"/etc/pam.d/common-password": false, "/usr/local/bin/reset-password": false, "/var/www/a/password.php": false,
	} {
		if IsKeyFile(file) != want {
			t.Errorf("all of %s is secret: %v", file, !want)
		}
	}
}

func TestNineOfTenRandomStringsAreFlaggedAsPossibleSecrets(t *testing.T) {
	const alphabet = "0123456789abcdefghijklmnopqrstuvwxyzABCDEFGHIJKLMNOPQRSTUVWXYZ!#$%&*"
	random := rand.New(rand.NewPCG(1, 2))
	for _, form := range []struct{ signs, length int }{{16, 32}, {36, 20}, {62, 12}, {62, 32}, {68, 16}} {
		suspected := 0
		for range 1000 {
			word := make([]byte, form.length)
			for i := range word {
				word[i] = alphabet[random.IntN(form.signs)]
			}
			suspected += min(1, len(Suspects("x = "+string(word))))
		}
		t.Logf("%+v: %d of 1000", form, suspected)
		if suspected < 900 {
			t.Fail()
		}
	}
}

func TestOrdinarySettingsAreNotFlaggedAsPossibleSecrets(t *testing.T) {
	const text = `SSLCertificateKeyFile /etc/ssl/private/www.key
ssl_ciphers ECDHE-RSA-AES256-GCM-SHA384:ECDHE-ECDSA-CHACHA20-POLY1305;
KexAlgorithms sntrup761x25519-sha512@openssh.com,curve25519-sha256
UUID=3f1c9a7e-5b2d-4e8f-a1c3-9d7b5e2f4a6c / ext4 errors=remount-ro 0 1
PublicKey = xTIBA5rboUvnH4htodjb6e697QjLERt1NAB4mZqp8Dg=
-----BEGIN CERTIFICATE-----
MIIDdzCCAl+gAwIBAgIEAgAAuTANBgkqhkiG9w0BAQUFADBaMQswCQYDVQQGEwJJ
-----END CERTIFICATE-----
alias_maps = hash:/etc/aliases
collation-server = utf8mb4_general_ci
systemctl reload fail2ban postgresql; mkdir -p backups-$(date +%Y%m%d%H%M)
user = www-data
x = q8Lw3ZtB6yNc1VhK`
	if got := Suspects(text); !slices.Equal(got, []Suspect{{13, "q8Lw3ZtB6yNc1VhK"}}) {
		t.Errorf("suspected: %v", got)
	}
}
