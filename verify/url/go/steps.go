package main

import (
	"database/sql"
	"errors"
	"fmt"
	"reflect"
	"strings"
	"time"
)

// The steps run in order, and each builds on the data of those before it.
var steps = []struct {
	title string
	run   func(*sql.DB) error
}{
	{"a ping succeeds", (*sql.DB).Ping},
	{"a script runs", runScript},
	{"values of every type come back unchanged", storeValues},
	{"a transaction commits", commit},
	{"a transaction is rolled back", rollBack},
	{"a duplicate fails", insertDuplicate},
}

func expectEqual(found, expected any) error {
	if reflect.DeepEqual(found, expected) {
		return nil
	}
	return fmt.Errorf("expected %v, found %v", expected, found)
}

func expectNames(db *sql.DB, expected string) error {
	var names string
	if err := db.QueryRow("SELECT group_concat(name ORDER BY id) FROM ships").Scan(&names); err != nil {
		return err
	}
	return expectEqual(names, expected)
}

func runScript(db *sql.DB) error {
	_, err := db.Exec(`
		CREATE TABLE ships (id INTEGER PRIMARY KEY, name TEXT UNIQUE, flag BLOB, grams INTEGER, knots REAL, built DATETIME);
		INSERT INTO ships (id, name) VALUES (4, 'Argo')`)
	if err != nil {
		return err
	}
	return expectNames(db, "Argo")
}

func storeValues(db *sql.DB) error {
	type ship struct {
		flag  []byte
		grams int64
		knots float64
		built time.Time
	}
	// In base64, two bytes would need padding, which this client refuses.
	stored := ship{[]byte{0, 255}, 1<<62 + 1, 7.5, time.Date(1820, 5, 11, 0, 0, 0, 0, time.UTC)}

	insert := "INSERT INTO ships VALUES (NULL, 'Beagle', ?, ?, ?, ?)"
	result, err := db.Exec(insert, stored.flag, stored.grams, stored.knots, stored.built)
	if err != nil {
		return err
	}
	id, err := result.LastInsertId()
	if err != nil {
		return err
	}

	var found ship
	row := db.QueryRow("SELECT flag, grams, knots, built FROM ships WHERE id = :id", sql.Named("id", id))
	if err := row.Scan(&found.flag, &found.grams, &found.knots, &found.built); err != nil {
		return err
	}
	found.built = found.built.UTC()
	return expectEqual(found, stored)
}

// insertAndEnd inserts a ship with a prepared statement, in a transaction that end finishes.
func insertAndEnd(db *sql.DB, name string, end func(*sql.Tx) error) error {
	tx, err := db.Begin()
	if err != nil {
		return err
	}

	insert, err := tx.Prepare("INSERT INTO ships (name) VALUES (?)")
	if err == nil {
		_, err = insert.Exec(name)
	}
	if err != nil {
		return errors.Join(err, tx.Rollback())
	}
	return end(tx)
}

func commit(db *sql.DB) error {
	if err := insertAndEnd(db, "Calypso", (*sql.Tx).Commit); err != nil {
		return err
	}
	return expectNames(db, "Argo,Beagle,Calypso")
}

func rollBack(db *sql.DB) error {
	if err := insertAndEnd(db, "Discovery", (*sql.Tx).Rollback); err != nil {
		return err
	}
	return expectNames(db, "Argo,Beagle,Calypso")
}

func insertDuplicate(db *sql.DB) error {
	err := insertAndEnd(db, "Argo", (*sql.Tx).Commit)
	if err == nil || !strings.Contains(err.Error(), "UNIQUE") {
		return fmt.Errorf("expected a UNIQUE error, found %v", err)
	}
	return nil
}
