package database

import (
	"strings"
	"testing"
)

// These lines are in the form of pg_restore 15.
const (
	sampleTOC = `;
; Selected TOC Entries:
2; 3079 16385 EXTENSION - pg_cron 
3401; 0 16387 TABLE DATA cron job postgres
3402; 0 16400 TABLE DATA public orders shop
3215; 1259 16410 INDEX public one each shop
3216; 2606 16411 FK CONSTRAINT APP orders buyer shop
3217; 3256 16412 POLICY public orders own shop
`
	sampleFailure = `pg_restore: creating INDEX "public.one each"
pg_restore: while PROCESSING TOC:
pg_restore: from TOC entry 3215; 1259 16410 INDEX one each shop
pg_restore: error: could not execute query: ERROR:  could not create unique index "one each"
DETAIL:  Key (total)=(10) is duplicated.
Command was: CREATE UNIQUE INDEX "one each" ON public.orders USING btree (total);
`
)

func TestOnlyObjectsWithoutRowsOrRightsMayBeMissing(t *testing.T) {
	others, ofPgCron := splitPgCron(parseTOC(sampleTOC))
	if len(ofPgCron) != 2 {
		t.Errorf("pg_cron has the entries %q", ofPgCron)
	}
	want := map[string]bool{
		"the table data public.orders": false, "the index public.one each": true,
		"the foreign key constraint buyer on APP.orders": true, "the policy public.orders own": false,
	}
	for _, entry := range others {
		object, isDispensable := entry.describe()
		if wanted, isKnown := want[object]; !isKnown || wanted != isDispensable {
			t.Errorf("%s is %q, and dispensable: %v", entry, object, isDispensable)
		}
	}
	if _, ofPgCron := splitPgCron(parseTOC(sampleTOC)[1:]); ofPgCron != nil {
		t.Errorf("without the extension, a user's schema cron is taken for pg_cron's: %q", ofPgCron)
	}
}

func TestAPgRestoreThatBreaksOffIsNoListOfFailures(t *testing.T) {
	const end = "pg_restore: warning: errors ignored on restore: 1\n"
	entries := parseTOC(sampleTOC)
	failures, err := parseFailures(sampleFailure+end, entries)
	if err != nil || len(failures) != 1 || failures[0].missing() != (Missing{"the index public.one each", `could not create unique index "one each"`}) {
		t.Errorf("the failures are %v, %v", failures, err)
	}
	for stderr, want := range map[string]string{
		sampleFailure + "pg_restore: error: could not read from input file: end of file\n":                                 "end of file",
		"pg_restore: error: could not execute query: ERROR:  unrecognized configuration parameter\n" + sampleFailure + end: "unrecognized",
		"": "broke off",
	} {
		if _, err := parseFailures(stderr, entries); err == nil || !strings.Contains(err.Error(), want) {
			t.Errorf("the error is %v, want %q", err, want)
		}
	}
}

func TestAnObjectWithoutRowsMayBeMissingOnlyIfTheServerCannotHaveIt(t *testing.T) {
	for failure, want := range map[tocFailure]bool{
		{"2; 3079 1 EXTENSION - adminpack ", `extension "adminpack" is not available`}:          true,
		{"3; 1259 1 VIEW public logs shop", "function pg_logdir_ls() does not exist"}:           true,
		{"4; 0 0 ACL public TABLE logs shop", `relation "public.logs" does not exist`}:          true,
		{"4; 0 0 ACL public TABLE orders shop", `role "reader" does not exist`}:                 false,
		{"5; 1255 1 FUNCTION public pay() shop", `role "shop" does not exist`}:                  false,
		{"6; 1259 1 TABLE public places shop", `type "public.geometry" does not exist`}:         false,
		{"7; 0 1 TABLE DATA public spatial shop", `relation "public.spatial" does not exist`}:   false,
		{"8; 3256 1 POLICY public orders own shop", "function public.owns(int) does not exist"}: false,
	} {
		if failure.isDispensable() != want {
			t.Errorf("%v is dispensable: %t", failure, !want)
		}
	}
	quoted := parseTOC(sampleTOC + "3; 0 0 COMMENT - EXTENSION \"pg_cron\" \n4; 0 0 ACL - SCHEMA \"cron\" postgres\n")
	if _, ofPgCron := splitPgCron(quoted); len(ofPgCron) != 4 {
		t.Errorf("with quoted names, pg_cron has the entries %q", ofPgCron)
	}
}
