package backup

import (
	"os"
	"slices"
	"testing"
	"time"

	"golem/reconcilers/data/series"
	"golem/reconcilers/port"
	"golem/reconcilers/system/stopped"
	"golem/scrolls"
)

const withMigration = "run_migrate() {\n  step 'migrate'\n  return 0\n}\n"

func (r *rig) held() (keys []scrolls.Key) {
	record, _ := os.ReadFile(r.root + stopped.BackupStateDir + "/" + heldFile) // it is missing before the first restore
	for _, m := range heldIn(string(record)) {
		keys = append(keys, m.Key)
	}
	slices.Sort(keys)
	return keys
}

func TestARestoreOfADatabaseMakesThePresentAndAllLaterMigrationsDue(t *testing.T) {
	r := newShop(t)
	const shop, blog, page = "/opt/app/shop", "/opt/python-app/blog", "/opt/app/page"
	for dir, settings := range map[string]string{shop: withMigration, blog: withMigration, page: "run_migrate() {\n  return 0\n}\n"} {
		r.write(dir+"/settings", settings)
		r.write(dir+"/migrated", "one\ntwo\n")
	}
	r.write(shop+"/current/tested", "an env\n")
	r.write(shop+"/next", "")
	r.write(shop+"/history", "four\n")
	r.declare("app-shop", "path ROOT/srv/uploads")
	r.write("/srv/uploads/photo", "a photo")
	r.run("run")
	r.write(shop+"/migrated", "one\ntwo\nthree\nfour\n")

	r.hides(r.run("restore", "latest", "shop"), "migrates") // plain files
	r.says(r.run("restore", "latest", "app-shop"), "migrates the restored data of shop.")
	r.holds(blog+"/migrated", "one\ntwo\n")
	r.says(r.run("restore", "latest", "postgresql-shop"), "The next golem apply migrates the restored data of blog and shop.")
	r.holds(shop+"/migrated", "one\ntwo\n")
	r.holds(blog+"/migrated", "one\n")
	r.holds(shop+"/history", "four\nrestored\n")
	r.same("the release's test", r.tree(shop+"/current/tested"), tree{})
	r.holds(page+"/migrated", "one\ntwo\n")
	if got := r.held(); !slices.Equal(got, []scrolls.Key{"command:app-shop-migrate", "command:python-app-blog-migrate"}) {
		t.Errorf("the held migrations are %v", got)
	}

	r.write(blog+"/migrated", "one\ntwo\n")
	r.must(os.Chtimes(r.root+blog+"/migrated", time.Time{}, time.Now().Add(time.Second)))
	if got := r.held(); len(got) != 1 {
		t.Errorf("after one has run, the held migrations are %v", got)
	}
}

func TestARefreshedCopyMigratesInTheApplyThatFillsIt(t *testing.T) {
	r := newShop(t)
	r.run("run")
	r.rebuild(inputs{restore: series.Latest, readOnly: true})
	r.setUpShop()
	r.apply()
	r.write("/opt/app/shop/settings", withMigration)
	r.write("/opt/app/shop/migrated", "one\ntwo\n")
	r.says(r.run("restore", "latest", "--all"), "migrates the restored data of shop")
	r.holds("/opt/app/shop/migrated", "")
}

func TestOnlyTheRestoreOfADatabaseChangesTheMark(t *testing.T) {
	r := newShop(t)
	r.run("run")
	markAfter := func(item string) string {
		r.run("restore", "latest", item)
		mark, _ := os.ReadFile(r.root + port.RestoreMarkFile) // it is missing before the first such restore
		return string(mark)
	}
	if files, first, second := markAfter("shop"), markAfter("postgresql-shop"), markAfter("postgresql-shop"); files != "" || first == "" || second == first {
		t.Errorf("the mark is %q after plain files, and %q and %q after a database", files, first, second)
	}
}

func TestMigrateAgainMakesOnlyThePresentReleaseDueHoweverOftenItRuns(t *testing.T) {
	r := newShop(t)
	const shop = "/opt/app/shop"
	r.write(shop+"/settings", withMigration)
	r.write(shop+"/migrated", "one env\ntwo env\ntwo new-env\nfailed env\n")
	r.write(shop+"/releases/two/tested", "new-env\n")
	r.must(os.Symlink("releases/two", r.root+shop+"/current"))
	out, err := os.Create(t.TempDir() + "/out")
	r.must(err)
	defer out.Close()
	for range 2 {
		r.must(migrateAgain(dirsBelow(r.root), newOutput(out, nil)))
		r.holds(shop+"/migrated", "one env\n")
	}
	r.same("the release's test", r.tree(shop+"/releases/two/tested"), tree{})
}
