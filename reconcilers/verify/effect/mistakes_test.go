package effect

import "testing"

func TestAPercentSignIsAMistakeUnlessItStartsStandardInput(t *testing.T) {
	for line, isMistake := range map[string]bool{
		"@daily root tar cf /a/$(date +%F).tar /b": true, "@daily root echo 100% >/a": true, `@daily root mail -s "90% full" root`: true,
		"@daily root cat /a >/b-`date +%F`": true, "@daily root cat /a; date +%F": true,
		`@daily root date +\%F`: false, `@daily root mail -s "It's ten" joe%Joe,%%hello`: false, "@daily root job # at 50%": false,
		"FORMAT=%F": false, "# 50%": false,
	} {
		if got := percentMistake(line + "\n"); (got != "") != isMistake {
			t.Errorf("%s: %q", line, got)
		}
	}
}

func TestALimitNeedsAKnownTypeAndItem(t *testing.T) {
	for line, isMistake := range map[string]bool{
		"app soft nofiles 9": true, "app both nofile 9": true, "app nofile 9": true,
		"@app - NOFILE 9 # many": false, "root -": false, "#<domain> <type>": false, "": false,
	} {
		if got := limitsMistake(line); (got != "") != isMistake {
			t.Errorf("%s: %q", line, got)
		}
	}
}
