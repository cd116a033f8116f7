package process

import (
	"fmt"
	"strconv"
	"strings"
)

// calendarOfCron translates the five time fields of a crontab line into systemd's form, like "*-*-* 02:30". It returns "" for
// any other text, and for fields that systemd would read differently.
func calendarOfCron(text string) string {
	f := strings.Fields(text)
	if len(f) != 5 {
		return ""
	}
	if eitherDayCounts := f[2] != "*" && f[4] != "*"; eitherDayCounts { // systemd would want both
		return ""
	}
	minute, ok1 := cronField(f[0], 0, 59, twoDigits)
	hour, ok2 := cronField(f[1], 0, 23, twoDigits)
	day, ok3 := cronField(f[2], 1, 31, twoDigits)
	month, ok4 := cronField(f[3], 1, 12, twoDigits)
	weekday, ok5 := cronField(f[4], 0, 7, weekdayName)
	areNumbersValid := ok1 && ok2 && ok3 && ok4
	hasSystemdForm := !strings.Contains(weekday, "/") && !strings.Contains(weekday, "Sun..") // systemd's week begins on Monday
	if !areNumbersValid || !ok5 || !hasSystemdForm {
		return ""
	}
	return strings.TrimPrefix(fmt.Sprintf("%s *-%s-%s %s:%s", weekday, month, day, hour, minute), "* ")
}

// cronField translates a star, a star with a step, or a list of numbers and ranges between least and most.
func cronField(field string, least, most int, format func(int) string) (string, bool) {
	if field == "*" {
		return field, true
	}
	if step, ok := strings.CutPrefix(field, "*/"); ok {
		n, err := strconv.Atoi(step)
		return fmt.Sprintf("%s/%d", format(least), n), err == nil && n > 0 && n <= most-least
	}
	items := strings.Split(field, ",")
	for i, item := range items {
		ends := strings.SplitN(item, "-", 2)
		for j, end := range ends {
			n, err := strconv.Atoi(end)
			if err != nil || n < least || n > most {
				return "", false
			}
			ends[j] = format(n)
		}
		items[i] = strings.Join(ends, "..")
	}
	return strings.Join(items, ","), true
}

func twoDigits(n int) string { return fmt.Sprintf("%02d", n) }

func weekdayName(n int) string {
	return [...]string{"Sun", "Mon", "Tue", "Wed", "Thu", "Fri", "Sat"}[n%7]
}
