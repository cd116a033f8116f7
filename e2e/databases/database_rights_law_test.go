package databases

import (
	"encoding/json"
	"fmt"
	"math/rand/v2"
	"slices"
	"strings"
	"testing"

	"golem/e2e/internal/machine"
	"golem/e2e/steady"
)

// otherRights are ways in which somebody else gives ann rights on shop, by engine.
var otherRights = map[string][]string{
	"postgresql": {
		"GRANT INSERT ON orders TO ann",
		"GRANT UPDATE (item) ON orders TO ann",
		"CREATE ROLE staff; GRANT DELETE ON orders TO staff; GRANT staff TO ann",
		"GRANT SELECT ON orders TO PUBLIC",
		"GRANT CREATE ON SCHEMA public TO ann",
		"ALTER TABLE orders OWNER TO ann",
	},
	"mariadb": {
		"GRANT INSERT ON orders TO ann@localhost",
		"GRANT UPDATE (item) ON orders TO ann@localhost",
		"CREATE OR REPLACE ROLE staff; GRANT DELETE ON shop.* TO staff; GRANT staff TO ann@localhost; SET DEFAULT ROLE staff FOR ann@localhost",
		"GRANT SELECT ON *.* TO ann@localhost",
		"GRANT CREATE ON `sh%`.* TO ann@localhost",
		"CREATE USER ann@'%'; GRANT INSERT ON shop.* TO ann@'%'",
	},
}

// probes try one privilege each. level is the lowest that has it.
var probes = []struct{ privilege, level, statement string }{
	{"SELECT", "read", "SELECT item FROM orders"},
	{"INSERT", "write", "INSERT INTO orders VALUES ('milk')"},
	{"UPDATE", "write", "UPDATE orders SET item = 'tea'"},
	{"DELETE", "write", "DELETE FROM orders"},
	{"CREATE", "all", "CREATE TABLE probe (id int)"},
}

var grantLevels = []string{"", "read", "write", "all"}

func testAUserCanDoWhatTheLastPlanSaid(t *testing.T, h dbHost) {
	lives, steps := 1, 4
	if steady.Soak.Runs() {
		lives, steps = 6, 6
	}
	for i := range steady.Tries(lives, 15) {
		h.subtest(fmt.Sprint(i), func(t *testing.T, h dbHost) {
			defer h.admin(h.of("", "DROP ROLE IF EXISTS staff"))
			h.declareDrawnLevels(steady.Rand(t, uint64(i)), steps, otherRights[h.engine][i%len(otherRights[h.engine])])
		})
	}
}

// declareDrawnLevels gives ann one level after the other. In between, the journal is lost, and somebody else grants once.
func (h dbHost) declareDrawnLevels(r *rand.Rand, steps int, other string) {
	h.foundShop()
	level, otherAt, lostAt := "", 1+r.IntN(steps-1), 1+r.IntN(steps-1)
	for step := range steps {
		if step == otherAt {
			h.T.Log(other)
			h.in("shop", other)
		}
		isLost := step == lostAt || r.IntN(4) == 0
		if isLost {
			h.loseJournal()
		}
		next := slices.DeleteFunc(slices.Clone(grantLevels), func(one string) bool {
			return one == level || (one == "" && isLost) // no plan speaks of a database that golem does not know
		})
		level = next[r.IntN(len(next))]
		h.T.Logf("%q; the journal is lost: %t", level, isLost)
		h.scroll(userWith("ann", level))
		warned := h.warnedPrivileges()
		said := h.Apply().Stdout
		for _, p := range probes {
			want := slices.Index(grantLevels, level) >= slices.Index(grantLevels, p.level) || strings.Contains(warned, p.privilege)
			if a := h.as("ann", "pw", "shop", p.statement); (a.Code == 0) != want {
				h.T.Fatalf("%s: exit %d, %s\nafter:\n%s", p.statement, a.Code, a.Stderr, said)
			}
		}
		h.in("shop", "DROP TABLE IF EXISTS probe")
	}
}

// warnedPrivileges returns the privileges that the plan's warnings list.
func (h dbHost) warnedPrivileges() string {
	var plan struct{ Warnings []struct{ Message string } }
	if err := json.Unmarshal([]byte(h.Golem(0, "plan", "--json", machine.Site).Stdout), &plan); err != nil {
		h.T.Fatal(err)
	}
	listed := ""
	for _, w := range plan.Warnings {
		list, _, _ := strings.Cut(w.Message, ", because")
		listed += list
	}
	return listed
}
