package harness

import (
	"crypto/md5"
	"crypto/sha1"
	"crypto/sha256"
	"crypto/sha512"
	"encoding/base64"
	"encoding/hex"
	"encoding/json"
	"net/url"
	"regexp"
	"strconv"
	"strings"
	"testing"
)

// Forms are the shapes in which a secret could show: itself, encoded, hashed, alone and
// with the end of its line.
func Forms(secret string) []string {
	quoted, _ := json.Marshal(secret)
	all := []string{
		secret, strings.ReplaceAll(secret, "/", `\/`), strings.ReplaceAll(secret, "/", "%2F"), url.QueryEscape(secret), url.PathEscape(secret),
		strings.Trim(string(quoted), `"`), strings.Trim(strconv.Quote(secret), `"`), strings.Trim(strconv.QuoteToASCII(secret), `"`),
		strings.ReplaceAll(secret, "'", `'\''`), strings.ReplaceAll(strings.Trim(strconv.Quote(secret), `"`), "${", "$${"),
	}
	for at := range 3 { // base64 of it anywhere within something longer
		text := base64.StdEncoding.EncodeToString([]byte(strings.Repeat("x", at) + secret))
		from, to := []int{0, 2, 3}[at], len(text)/4*4-4
		all = append(all, text[from:to], strings.NewReplacer("+", "-", "/", "_").Replace(text[from:to]))
	}
	for _, text := range []string{secret, secret + "\n", "password is " + secret + "\n", "password=" + secret, "db " + secret + "\n"} {
		sha, md, one, long := sha256.Sum256([]byte(text)), md5.Sum([]byte(text)), sha1.Sum([]byte(text)), sha512.Sum512([]byte(text))
		all = append(all, hex.EncodeToString([]byte(text)), strings.ToUpper(hex.EncodeToString([]byte(text))))
		for _, sum := range [][]byte{sha[:], md[:], one[:], long[:]} {
			all = append(all, hex.EncodeToString(sum)[:12], base64.StdEncoding.EncodeToString(sum)[:16])
		}
	}
	return all
}

// Joints are what stands between the parts of a text that was wrapped: blanks, frames, and the
// quotes and commas of a list.
var Joints = regexp.MustCompile(`[\s│|>+-]+`)

// Hides wants no form of a secret in what golem printed or wrote, split over lines neither.
func Hides(t *testing.T, secret, said string) {
	t.Helper()
	joined := Joints.ReplaceAllString(said, "")
	for _, form := range Forms(secret) {
		if at := strings.Index(said, form); at >= 0 {
			t.Errorf("%q is in what golem printed: …%s", form, said[max(0, at-300):min(len(said), at+len(form)+40)])
		} else if form := Joints.ReplaceAllString(form, ""); len(form) > 6 && strings.Contains(joined, form) {
			t.Errorf("%q is in what golem printed, in parts:\n%s", form, said)
		}
	}
}

// TheSecret stands in every place where a scroll can have one, and nowhere else.
const TheSecret = "s3cret-Value-9/+x"
