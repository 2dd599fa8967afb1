// This program makes the column authors.name required at DATABASE_URL, which takes a table rebuild. Its argument is
// "goose" or "atlas". ../../scenarios/rebuilds.ts runs it.
package main

import (
	"context"
	"database/sql"
	"log"
	"os"
	"testing/fstest"

	"ariga.io/atlas/sql/schema"
	"ariga.io/atlas/sql/sqlite"
	"github.com/pressly/goose/v3"
	"github.com/tursodatabase/libsql-client-go/libsql"
)

// The pragma would have no effect inside a transaction.
const gooseMigration = `-- +goose NO TRANSACTION
-- +goose Up
PRAGMA foreign_keys = OFF;
CREATE TABLE new_authors (id INTEGER PRIMARY KEY, name TEXT NOT NULL);
INSERT INTO new_authors SELECT id, name FROM authors;
DROP TABLE authors;
ALTER TABLE new_authors RENAME TO authors;
PRAGMA foreign_keys = ON;
`

func main() {
	token := libsql.WithAuthToken(os.Getenv("DATABASE_TOKEN"))
	connector, err := libsql.NewConnector(os.Getenv("DATABASE_URL"), token)
	if err != nil {
		log.Fatal(err)
	}

	tools := map[string]func(context.Context, *sql.DB) error{"goose": runGoose, "atlas": runAtlas}
	if err := tools[os.Args[1]](context.Background(), sql.OpenDB(connector)); err != nil {
		log.Fatal(err)
	}
}

// runGoose does what "goose up" does. Unlike goose.Provider, that takes a connection from the pool for each statement.
func runGoose(ctx context.Context, db *sql.DB) error {
	goose.SetBaseFS(fstest.MapFS{"1_require_name.sql": {Data: []byte(gooseMigration)}})
	if err := goose.SetDialect("turso"); err != nil {
		return err
	}
	return goose.UpContext(ctx, db, ".")
}

// runAtlas takes the steps of "atlas schema apply": it inspects, compares, and applies the changes in a transaction.
func runAtlas(ctx context.Context, db *sql.DB) error {
	changes, err := atlasChanges(ctx, db)
	if err != nil {
		return err
	}

	tx, err := sqlite.OpenTx(ctx, db, nil)
	if err != nil {
		return err
	}
	driver, err := sqlite.Open(tx)
	if err != nil {
		return err
	}

	if err := driver.ApplyChanges(ctx, changes); err != nil {
		log.Print("rollback: ", tx.Rollback())
		return err
	}
	return tx.Commit()
}

func atlasChanges(ctx context.Context, db *sql.DB) ([]schema.Change, error) {
	driver, err := sqlite.Open(db)
	if err != nil {
		return nil, err
	}

	current, err := driver.InspectSchema(ctx, "main", nil)
	if err != nil {
		return nil, err
	}
	desired, err := driver.InspectSchema(ctx, "main", nil)
	if err != nil {
		return nil, err
	}

	authors, _ := desired.Table("authors")
	name, _ := authors.Column("name")
	name.Type.Null = false
	return driver.SchemaDiff(current, desired)
}
