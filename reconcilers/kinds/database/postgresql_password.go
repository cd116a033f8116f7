package database

import (
	"crypto/hmac"
	"crypto/md5"
	"crypto/pbkdf2"
	"crypto/sha256"
	"encoding/base64"
	"fmt"
	"strconv"

	"golem/internal/pattern"
)

const scramIterations = 4096 // PostgreSQL's default

// The forms of pg_authid.rolpassword.
var (
	scramForm = pattern.Of(`^SCRAM-SHA-256\$([0-9]{1,7}):([A-Za-z0-9+/=]+)\$[A-Za-z0-9+/=]{44}:[A-Za-z0-9+/=]{44}$`)
	md5Form   = pattern.Of(`^md5[0-9a-f]{32}$`)
)

func (postgresEngine) withoutPassword() []method { return nil }

func (postgresEngine) withPassword(c *catalog, user address, now []method, password string, salt []byte) ([]method, error) {
	if scramForm().MatchString(password) || md5Form().MatchString(password) { // the server also treats these forms as hashes
		return []method{{Hash: password}}, nil
	}
	if len(now) == 1 {
		// A server that asks for SCRAM refuses a user whose hash is MD5.
		matchesMD5 := c.MD5 && now[0].Hash == fmt.Sprintf("md5%x", md5.Sum([]byte(password+user.Name)))
		if matchesMD5 || scramMatches(now[0].Hash, password) {
			return now, nil
		}
	}
	hash, err := scram(password, salt, scramIterations)
	return []method{{Hash: hash}}, err
}

// scramMatches reports whether a stored hash is that of a password.
func scramMatches(stored, password string) bool {
	parts := scramForm().FindStringSubmatch(stored)
	if parts == nil {
		return false
	}
	iterations, _ := strconv.Atoi(parts[1]) // the pattern lets only digits through
	salt, err := base64.StdEncoding.DecodeString(parts[2])
	if err != nil {
		return false
	}
	hash, err := scram(password, salt, iterations)
	return err == nil && hash == stored
}

// scram returns the hash that PostgreSQL stores for a password (RFC 5802, RFC 5803).
func scram(password string, salt []byte, iterations int) (string, error) {
	password, known := saslprep(password)
	if !known {
		return "", attrError("password", "Password has unusual characters",
			"PostgreSQL may normalize this password before it hashes it, and golem cannot tell how. Choose another one, or write its SCRAM hash")
	}
	salted, err := pbkdf2.Key(sha256.New, password, salt, iterations, sha256.Size)
	if err != nil {
		return "", fmt.Errorf("hash the password: %w", err)
	}
	key := func(name string) []byte {
		mac := hmac.New(sha256.New, salted)
		mac.Write([]byte(name))
		return mac.Sum(nil)
	}
	stored, text := sha256.Sum256(key("Client Key")), base64.StdEncoding.EncodeToString
	return fmt.Sprintf("SCRAM-SHA-256$%d:%s$%s:%s", iterations, text(salt), text(stored[:]), text(key("Server Key"))), nil
}
