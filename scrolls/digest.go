package scrolls

import (
	"bytes"
	"crypto/sha256"
	"encoding/hex"
	"slices"
	"sync"
)

// A digester hashes all inputs of a scroll: source files, files read by functions, and variables.
type digester struct {
	mu    sync.Mutex
	parts []string
}

func (d *digester) add(category, name string, data []byte) {
	sum := sha256.Sum256(data)
	d.addSum(category, name, hex.EncodeToString(sum[:]))
}

func (d *digester) addSum(category, name, sum string) {
	d.mu.Lock()
	defer d.mu.Unlock()
	d.parts = append(d.parts, category+"\x00"+name+"\x00"+sum)
}

func (d *digester) sum() string {
	slices.Sort(d.parts)
	var buf bytes.Buffer
	for _, part := range slices.Compact(d.parts) {
		buf.WriteString(part)
		buf.WriteByte('\n')
	}
	sum := sha256.Sum256(buf.Bytes())
	return hex.EncodeToString(sum[:])
}
