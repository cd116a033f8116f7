package agefile

import (
	"testing"

	"filippo.io/age"
)

func TestAFileForPostQuantumKeysListsThemToo(t *testing.T) {
	var list string
	var private []string
	for range 2 {
		key, err := age.GenerateHybridIdentity()
		if err != nil {
			t.Fatal(err)
		}
		list, private = list+key.Recipient().String()+"\n", append(private, key.String())
	}
	r, err := ParseRecipients("recipients.txt", []byte(list))
	if err != nil {
		t.Fatal(err)
	}
	file, err := r.Encrypt([]byte("text"), true)
	if err != nil {
		t.Fatal(err)
	}
	header, err := ReadHeader("file", file)
	if err != nil {
		t.Fatal(err)
	}
	for i, text := range private {
		keys, _ := ParseKeys("key", []byte(text))
		if got, err := keys.Decrypt("file", file); string(got) != "text" || header.AccessOf(r.All[i], Keys{}) != Granted {
			t.Errorf("key %d is not listed, or reads %q: %v", i, got, err)
		}
	}
}
