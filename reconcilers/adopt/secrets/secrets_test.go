package secrets

import (
	"slices"
	"testing"
)

func found(text string, known ...string) []string {
	var all []string
	for _, s := range Find(text, known...) {
		all = append(all, text[s.From:s.To])
	}
	return all
}

func TestASecretIsFoundByItsNameOrItsForm(t *testing.T) {
	const key = "-----BEGIN OPENSSH PRIVATE KEY-----\nb3Blbn\n-----END OPENSSH PRIVATE KEY-----"
	for text, want := range map[string]string{
		"requirepass foobared\n":                           "foobared",
		"# requirepass old-one\n":                          "old-one",
		"DB_PASSWORD=two words # why\r\n":                  "two words",
		"\ufeffpassword = hunter\n":                        "hunter",
		"export SECRET_KEY_BASE='a b'":                     "a b",
		"#!/bin/sh\nPGPASSWORD=s3cret pg_dump shop\n":      "s3cret",
		`{"apiKey": "abc\"defgh", "port": 1}`:              `abc\"defgh`,
		"  db_pass: 123456\n":                              "123456",
		"define('DB_PASSWORD', 'pa${ss}');":                "pa${ss}",
		`Environment="API_TOKEN=abcdef" "A=1"`:             "abcdef",
		"ExecStart=/bin/app --password hunter2 --port 1":   "hunter2",
		"ExecStart=/bin/app --auth-token=hunter2 --port 1": "hunter2",
		"\tproxy_set_header X-Api-Key \"abcdefgh\";\n":     "abcdefgh",
		"\tfastcgi_param DB_PASSWORD hunter;\n":            "hunter",
		"<password>hunter</password>":                      "hunter",
		"url = postgres://shop:p@ss@db/shop":               "p@ss",
		`curl -H "Authorization: Bearer abc.def" x`:        "abc.def",
		"0 1 * * * root mysqldump -u root -phunter shop":   "hunter",
		"curl -fs -u ada:hunter https://example.org":       "hunter",
		"ada:$apr1$abcd$efghijkl\n":                        "$apr1$abcd$efghijkl",
		"user ada on >hunter ~* +@all\n":                   "hunter",
		"PrivateKey = /K8sabcdefgh=\n":                     "/K8sabcdefgh=",
		"\tstats auth admin:hunter\n":                      "admin:hunter",
		"passwords:\n- hunter\nport: 8080\n":               "hunter",
		"a:\n  token: |\n    hunter\n  b: public\n":        "hunter",
		"\"secrets\": {\n  \"db\": \"hunter\",\n}\n":       "hunter",
		`{"passwords": ["a", "b"]}`:                        `["a", "b"]`,
		"AGE-SECRET-KEY-1QPZRY9X8\n":                       "AGE-SECRET-KEY-1QPZRY9X8",
		"AGE-SECRET-KEY-PQ-1QPZRY9X8\n":                    "AGE-SECRET-KEY-PQ-1QPZRY9X8",
		"cert\n" + key + "\n":                              key,
	} {
		if got := found(text); !slices.Equal(got, []string{want}) {
			t.Errorf("in %q, the secrets are %q, not %q", text, got, want)
		}
	}
}

func TestPasswordsAreFoundInTheSyntaxOfScriptsAndApplicationConfigs(t *testing.T) {
	for _, text := range []string{
		"mysqldump -u root \\\n\t-phunter22 shop", "curl \\\n-u ada:hunter22 https://example.org", "redis-cli -p 1 \\\n  -a hunter22 ping",
		`echo "ada:hunter22" | chpasswd`, "echo ada:hunter22 | sudo chpasswd", "htpasswd -bc /etc/users ada hunter22", "htpasswd -nb ada hunter22 > users",
		"lftp -u ada,hunter22 example.org", "mongodump -u ada -p hunter22", "docker login -u ada -p hunter22", "ldapsearch -x -w hunter22",
		"#!/bin/sh\n" + `psql -c "ALTER USER ada WITH PASSWORD 'hunter22'"`, `mysql -e "CREATE USER ada IDENTIFIED BY 'hunter22'"`,
		"DBPW=hunter22", "PW=hunter22", "DB_PASS_PROD=hunter22", "AWS_KEY_2=hunter22", "Server=db;Uid=ada;Pwd=hunter22",
		"define( 'DB_PASSWORD' , 'hunter22' );", `<property name="password" value="hunter22"/>`, `dsn = "shop:hunter22@tcp(db:3306)/shop"`,
		"rocommunity hunter22 10.0.0.0/8", "user ada insecure-password hunter22 groups admin",
	} {
		if got := found(text); !slices.Equal(got, []string{"hunter22"}) {
			t.Errorf("in %q, the secrets are %q", text, got)
		}
	}
	for _, text := range []string{
		"PWD=$(pwd)", "PWD=/opt/app", "docker run -p 80:80 mongo", "mysql shop\nmkdir -pv a", `echo "ada:$NEW" | chpasswd`, "sort_key_1 = name",
	} {
		if got := found(text); got != nil {
			t.Errorf("in %q, %q is taken for a secret", text, got)
		}
	}
}

func TestAPasswordWithPunctuationIsFullyDetectedOrFlaggedForReview(t *testing.T) {
	for text, want := range map[string]string{
		"<password><![CDATA[a<word]]></password>": "a<word",
		"url=postgres://ada:ab/c+d@db/shop":       "ab/c+d",
		"password: 'horse''s hoof'":               "horse''s hoof",
		`password = """a"word"""`:                 `a"word`,
	} {
		if got := found(text); !slices.Equal(got, []string{want}) {
			t.Errorf("in %q, the secrets are %q, not %q", text, got, want)
		}
	}
	for text, want := range map[string]string{"password = '$ecret'": "$ecret", "password = Horse(x9!)": "Horse(x9!)"} {
		if got := Suspects(text); !slices.Contains(got, Suspect{1, want}) {
			t.Errorf("in %q, the suspects are %v", text, got)
		}
	}
	for _, text := range []string{"url = http://social:8080/@ada", "password = ''", `password = getenv("A")`} {
		if found(text) != nil || Suspects(text) != nil {
			t.Errorf("%q is taken for a secret", text)
		}
	}
}

func TestASettingThatOnlySoundsSecretIsIgnored(t *testing.T) {
	for _, text := range []string{
		"PasswordAuthentication no", "PermitRootLogin prohibit-password", "HostKey /etc/ssh/ssh_host_rsa_key", "\tproxy_pass http://127.0.0.1:3000;",
		"ssl_certificate_key /etc/ssl/private/a.key;", "ServerTokens Prod", "password requisite pam_deny.so", "passwd: files", "PASSWORD=${DB_PASSWORD}",
		"password = os.environ[\"X\"]", "ada ALL=(ALL) NOPASSWD: ALL", "ada ALL=(ALL) NOPASSWD:ALL", "ada ALL=NOPASSWD: /usr/bin/a, /usr/bin/b", "PASS_MAX_DAYS 99999",
		"# The password is stored elsewhere", "PublicKey = abcdefghijk=", "mysql -p\"$PASSWORD\" shop", "password_encryption = scram-sha-256", "; pass values.", "; secret = Not yet implemented", "auth required pam_unix.so", "<input type=password name=x>",
	} {
		if got := found(text); got != nil {
			t.Errorf("in %q, %q is taken for a secret", text, got)
		}
	}
}

func TestAKnownSecretIsFoundUnderAnyName(t *testing.T) {
	if got := found("login hunter2 twice hunter2", "hunter2"); len(got) != 2 {
		t.Errorf("found %q", got)
	}
	if !Distinctive("hunter2") || Distinctive("postgres") || Distinctive("/etc/app/secret-1") {
		t.Error("a word or a path is looked for in other texts, or a password is not")
	}
}

func TestTextFromAReadProtectedFileIsShownOnlyIfNoWordCouldBeASecret(t *testing.T) {
	const shipped = "# maxmemory-policy allkeys-lru or noeviction\n"
	for text, want := range map[string]bool{
		"allkeys-lru": true, "64mb": true, "0.0.0.0 -::1": true, "/var/lib/redis": true, "yes": true, "hunter": false, "12345678": false, "6380 hunter": false,
	} {
		if Plain(text, shipped) != want {
			t.Errorf("%q is plain: %v", text, !want)
		}
	}
}
