package quickjson

import (
	"encoding/base64"
	"encoding/json"
	"unicode/utf8"
)

type base64Form struct {
	B64 string `json:"b64"`
}

// WrapBytes returns a value that carries any bytes through JSON: the string itself if it is UTF-8, else {"b64": …}.
func WrapBytes(s string) any {
	if utf8.ValidString(s) {
		return s
	}
	return base64Form{base64.StdEncoding.EncodeToString([]byte(s))}
}

// UnwrapBytes decodes both forms of WrapBytes.
func UnwrapBytes(src []byte) (string, error) {
	var s string
	if json.Unmarshal(src, &s) == nil {
		return s, nil
	}
	var form base64Form
	if err := json.Unmarshal(src, &form); err != nil {
		return "", err
	}
	raw, err := base64.StdEncoding.DecodeString(form.B64)
	return string(raw), err
}
