package command

import (
	"slices"
	"testing"
)

func TestVariablesNameOnlyDatabasesOfThisHost(t *testing.T) {
	for text, want := range map[string][]namedDatabase{
		`DATABASE_URL="postgresql://shop:a%40b@127.0.0.1/shop"`:         {{"shop", "postgresql", ""}},
		`export URL='postgres://u:p@ss@localhost:5433/shop?sslmode=no'`: {{"shop", "postgresql", "5433"}},
		`URL="postgresql:///shop"`:                                      {{"shop", "postgresql", ""}},
		`URL="postgresql+psycopg://[::1]/shop"`:                         {{"shop", "postgresql", ""}},
		`URL="jdbc:mariadb://localhost:3306/blog"`:                      {{"blog", "mariadb", "3306"}},
		`URL="mysql2://blog:pw@127.0.0.1/blog"`:                         {{"blog", "mariadb", ""}},
		`DSN="blog:pw@tcp(127.0.0.1:3306)/blog?parseTime=true"`:         {{"blog", "mariadb", "3306"}},
		`DSN="host=/run/postgresql dbname=shop"`:                        {{"shop", "", ""}},
		`DSN="mysql:host=localhost;dbname=blog"`:                        {{"blog", "", ""}},
		`PGDATABASE="shop"`:                                             {{"shop", "", ""}},
		"DB_DATABASE=\"shop\"\nDB_HOST=\"127.0.0.1\"\nDB_USER=\"blog\"": {{"shop", "", ""}},
		"WORDPRESS_DB_NAME=\"blog\"\nWORDPRESS_DB_HOST=\"db1:3306\"":    nil,
		"PGDATABASE=\"shop\"\nPGHOST=\"10.0.0.5\"":                      nil,
		`URL="postgresql://shop:pw@db1.internal/shop"`:                  nil,
		`URL="postgresql:///shop?host=db1"`:                             nil,
		`DSN="host=db1 dbname=shop"`:                                    nil,
		"APP_NAME=\"shop\"\nREDIS=\"redis://localhost/shop\"":           nil,
	} {
		if got := databasesNamedBy(text); !slices.Equal(got, want) {
			t.Errorf("%s names %v, want %v", text, got, want)
		}
	}
}
