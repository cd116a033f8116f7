package process

import "testing"

func TestCronFieldsAreTranslatedOnlyIfSystemdMeansTheSame(t *testing.T) {
	for cron, want := range map[string]string{
		"30 2 * * *":         "*-*-* 02:30",
		"*/15 * * * *":       "*-*-* *:00/15",
		"0 8-17 * * 1-5":     "Mon..Fri *-*-* 08..17:00",
		"0 0 1,15 */3 *":     "*-01/3-01,15 00:00",
		"5 4 * * 0":          "Sun *-*-* 04:05",
		"0 0 1 * 1":          "",
		"0 0 * * 0-4":        "",
		"0 0 * * */2":        "",
		"60 0 * * *":         "",
		"0 0 * jan *":        "",
		"Mon *-*-* 3:00 UTC": "",
	} {
		if got := calendarOfCron(cron); got != want {
			t.Errorf("%q: got %q, want %q", cron, got, want)
		}
	}
}
