package mask

import (
	"encoding/base64"
	"encoding/json"
	"strings"

	"golem/internal/pattern"
)

const (
	// MaxWhole is the length of the longest secret that is searched for as a whole. A longer one is cut into chunks.
	MaxWhole  = 4096
	chunkSize = 64
	// minValueLen is the length of the shortest value that is hidden although its name does not suggest a secret.
	minValueLen = 6
)

var (
	// setting matches a line like NAME=value, or like "name: value" in YAML. The name may be in quotes, as in PHP's
	// 'name' => value, or begin with a registry's address, as in .npmrc.
	setting = pattern.Of(`^(?:export\s+|- |//[^\s=]+:)?["']?([A-Za-z_][\w.-]*)["']?\s*(?:=>\s|=|:\s)\s*(.+)`)
	// quotedValue matches a value in quotes, or one without quotes up to a comment.
	quotedValue = pattern.Of(`^(?:"((?:[^"\\]|\\.)*)"?|'([^']*)'?|(.*?)(?:\s+#.*)?$)`)
	// inlinePassword matches the password in a connection string, like "host=db password=x".
	inlinePassword = pattern.Of(`(?i)[\s;&](password|pwd)=([^\s;&"']+)`)
	secretName     = pattern.Of(`(?i)(pass|passwd|password|passphrase|pw|pwd|secret|key|token|pin|salt|credential)s?$`)
	// commonValue matches values that messages also contain by chance: words, small numbers and local addresses.
	commonValue = pattern.Of(`^(?:[A-Za-z][a-z]{0,10}|[A-Z]{1,8}|\d{1,7}|(?:127\.0\.0\.1|0\.0\.0\.0|localhost)(?::\d+)?|[\W_]{0,5})$`)
	notAValue   = pattern.Of(`(?i)^(?:true|false|null|none|empty|auto|default|(?:dis|en)abled)$`)
	// randomWord matches a long word without the punctuation of host names, paths and versions.
	randomWord = pattern.Of(`^[^\s.:/]{12,}$`)
)

// Contents are the pieces of a sensitive text that a program may print on their own.
type Contents struct {
	// Credentials are the values that are secret by their names or their looks.
	Credentials []string
	// Others are the text's lines and its remaining values, except short and common ones.
	Others []string
}

// ContentsOf splits a sensitive text into its lines, and its values if it is JSON or has lines like NAME=value.
func ContentsOf(text string) Contents {
	var c Contents
	c.addText(text)
	if data, err := base64.StdEncoding.DecodeString(text); err == nil && !strings.ContainsFunc(string(data), isUnreadable) {
		c.addText(string(data))
	}
	return c
}

func (c *Contents) addText(text string) {
	text = strings.TrimSpace(strings.TrimPrefix(text, "\uFEFF"))
	if strings.Contains(text, "\n") && len(text) <= MaxWhole { // its lines may be too short to be hidden alone
		c.Others = append(c.Others, text)
	}
	isJSON := c.addJSON(text)
	for line := range strings.Lines(text) {
		line = strings.TrimSpace(line)
		c.addOther(line)
		if isJSON || len(line) > MaxWhole {
			continue
		}
		if match := setting().FindStringSubmatch(line); match != nil {
			c.addSetting(match[1], match[2])
		}
		for _, match := range inlinePassword().FindAllStringSubmatch(line, -1) {
			c.addValue(match[1], match[2])
		}
		for _, password := range Credentials(line) {
			c.addValue("", password)
		}
	}
}

// addSetting adds a value as it is written, and as a program reads it: without quotes, escapes and a comment.
func (c *Contents) addSetting(name, written string) {
	match := quotedValue().FindStringSubmatch(written)
	value := match[1] + match[2] + match[3]
	c.addValue(name, value)
	if strings.Contains(match[1], `\`) {
		c.addValue(name, decodeBackslashes(value))
	}
	if len(written) > len(value)+len(`""`) { // not every program knows comments and quotes
		c.addOther(written)
	}
}

// addJSON adds the values of a JSON object or array, and reports whether the text is one.
func (c *Contents) addJSON(text string) bool {
	if !strings.HasPrefix(text, "{") && !strings.HasPrefix(text, "[") {
		return false
	}
	var document any
	decoder := json.NewDecoder(strings.NewReader(text))
	decoder.UseNumber()
	if decoder.Decode(&document) != nil || decoder.More() {
		return false
	}
	c.addJSONValue("", document)
	return true
}

func (c *Contents) addJSONValue(name string, value any) {
	switch v := value.(type) {
	case string:
		c.addValue(name, v)
	case json.Number:
		c.addValue(name, v.String())
	case []any:
		for _, element := range v {
			c.addJSONValue(name, element)
		}
	case map[string]any:
		for field, element := range v {
			c.addJSONValue(field, element)
		}
	}
}

func (c *Contents) addValue(name, value string) {
	value = strings.TrimSpace(value)
	if len(value) > MaxWhole || strings.Contains(value, "\n") {
		c.addText(value)
		return
	}
	isNamedSecret := secretName().MatchString(name) && len(value) >= minEncodedLen && !notAValue().MatchString(value)
	looksRandom := randomWord().MatchString(value) && strings.ContainsAny(value, "0123456789")
	switch {
	case isNamedSecret && commonValue().MatchString(value): // a password like "postgres" is also a word in other files
		c.Others = append(c.Others, value)
	case isNamedSecret, looksRandom:
		c.Credentials = append(c.Credentials, value)
	default:
		c.addOther(value)
	}
	c.addJSON(value)
	for _, password := range Credentials(value) {
		c.addValue("", password)
	}
}

func (c *Contents) addOther(text string) {
	if len(text) >= minValueLen && !commonValue().MatchString(text) {
		c.Others = append(c.Others, chunks(text)...)
	}
}

// chunks returns a text whole, or cut into short pieces if it is longer than MaxWhole. The last piece overlaps the one
// before it, so that no piece is short enough to match by chance.
func chunks(text string) []string {
	if len(text) <= MaxWhole {
		return []string{text}
	}
	var all []string
	for at := 0; at < len(text); at += chunkSize {
		from := min(at, len(text)-chunkSize)
		piece := expandToRunes(text, Span{from, from + chunkSize})
		all = append(all, text[piece.From:piece.To])
	}
	return all
}
