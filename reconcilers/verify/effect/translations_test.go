package effect

import (
	"encoding/binary"
	"testing"

	"golem/reconcilers/host"
)

// catalogOf encodes pairs of an English and a local text as a .mo file.
func catalogOf(order binary.AppendByteOrder, pairs ...[2]string) string {
	const headerSize = 28
	count := uint32(len(pairs))
	var tables, texts []byte
	for _, word := range []uint32{0x950412de, 0, count, headerSize, headerSize + 8*count, 0, 0} {
		tables = order.AppendUint32(tables, word)
	}
	for side := range 2 {
		for _, pair := range pairs {
			tables = order.AppendUint32(order.AppendUint32(tables, uint32(len(pair[side]))), headerSize+16*count+uint32(len(texts)))
			texts = append(texts, pair[side]+"\x00"...)
		}
	}
	return string(tables) + string(texts)
}

var german = [][2]string{
	{"", "Language: de\n"},
	{"ERROR", "FEHLER"},
	{"STATEMENT:  ", "ANWEISUNG:  "},
	{"No such file or directory", "Datei oder Verzeichnis nicht gefunden"},
	{`could not open file "%s": %m`, "konnte Datei »%s« nicht öffnen: %m"},
	{"%s was not reloaded", "%s wurde nicht neu geladen"},
	{"SSL configuration was not reloaded", "SSL-Konfiguration wurde nicht neu geladen"},
	{`syntax error in file "%s" line %u`, "Zeile %2$u von »%1$s« hat einen Syntaxfehler"},
	{"%d rule is bad\x00%d rules are bad", "%d Regel ist falsch\x00%d Regeln sind falsch"},
}

func TestALogIsTranslatedBackWithTheServersCatalog(t *testing.T) {
	for local, want := range map[string]string{
		"[7] LOG:  SSL-Konfiguration wurde nicht neu geladen":                                        "[7] LOG:  SSL configuration was not reloaded",
		"[7] LOG:  pg_hba.conf wurde nicht neu geladen":                                              "[7] LOG:  pg_hba.conf was not reloaded",
		"[7] a@b FEHLER:  konnte Datei »/etc/a« nicht öffnen: Datei oder Verzeichnis nicht gefunden": `[7] a@b ERROR:  could not open file "/etc/a": No such file or directory`,
		"[7] LOG:  Zeile 3 von »/etc/a« hat einen Syntaxfehler":                                      `[7] LOG:  syntax error in file "/etc/a" line 3`,
		"[7] a@b ANWEISUNG:  SELECT 'FEHLER:  '":                                                     "[7] a@b STATEMENT:  SELECT 'FEHLER:  '",
		"2 Regeln sind falsch":                                                                       "2 rules are bad",
		"[7] LOG:  etwas ganz anderes":                                                               "[7] LOG:  etwas ganz anderes",
	} {
		for _, order := range []binary.AppendByteOrder{binary.LittleEndian, binary.BigEndian} {
			if got := inEnglish([]logLine{{text: local}}, parseCatalog(catalogOf(order, german...)))[0].text; got != want {
				t.Errorf("%s\n got %s\nwant %s", local, got, want)
			}
		}
	}
}

func TestACutCatalogGivesOnlyWholeMessages(t *testing.T) {
	data := catalogOf(binary.LittleEndian, german...)
	whole := parseCatalog(data)
	for size := range len(data) {
		for i, got := range parseCatalog(data[:size]) {
			if got != whole[i] {
				t.Fatalf("cut at %d: %+v", size, got)
			}
		}
	}
}

func TestALogInAnotherEncodingIsTranslatedBack(t *testing.T) {
	h, err := host.OpenHost(t.TempDir())
	if err != nil {
		t.Fatal(err)
	}
	defer h.Close()
	catalog := parseCatalog(catalogOf(binary.LittleEndian, german...))
	l := language{append(catalog, inASCII(t.Context(), h, "db", catalog)...), "ISO8859-1"}
	lines := readLogFile(writeLog(t, "konnte Datei \xbb/etc/a\xab nicht \xf6ffnen: Fehler 5\nkonnte Datei >>/etc/a<< nicht ?ffnen: Fehler 5\n"), 0, maxFileBytes)
	lines = l.toEnglish(t.Context(), h, "db", lines)
	if want := `could not open file "/etc/a": Fehler 5`; len(lines) != 2 || lines[0].text != want || lines[1].text != want {
		t.Errorf("got %+v", lines)
	}
}
