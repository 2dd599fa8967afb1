// This program uses Go's client at DATABASE_URL. Its argument is "steps" or "session". ../sessions.ts and
// ../scenarios read its output.
package main

import (
	"bufio"
	"database/sql"
	"fmt"
	"log"
	"os"
	"strings"

	"github.com/tursodatabase/libsql-client-go/libsql"
)

func main() {
	token := libsql.WithAuthToken(os.Getenv("DATABASE_TOKEN"))
	connector, err := libsql.NewConnector(os.Getenv("DATABASE_URL"), token)
	if err != nil {
		log.Fatal(err)
	}
	db := sql.OpenDB(connector)

	if os.Args[1] == "steps" {
		for _, step := range steps {
			fmt.Printf("%s\t%s\n", step.title, outcomeOf(step.run(db)))
		}
		return
	}

	current := session{db: db}
	lines := bufio.NewScanner(os.Stdin)
	for number := 1; lines.Scan(); number++ {
		fmt.Printf("%d: %s\n", number, outcomeOf(current.run(lines.Text())))
	}
}

// outcomeOf returns "ok", or the error on one line.
func outcomeOf(err error) string {
	if err == nil {
		return "ok"
	}
	return strings.Join(strings.Fields(err.Error()), " ")
}

// A session runs statements in its transaction if it has one, and otherwise in the pool.
type session struct {
	db *sql.DB
	tx *sql.Tx
}

func (s *session) run(statement string) (err error) {
	switch {
	case statement == "BEGIN":
		s.tx, err = s.db.Begin()
	case s.tx == nil:
		_, err = s.db.Exec(statement)
	case statement == "COMMIT":
		err = s.tx.Commit()
		s.tx = nil
	case statement == "ROLLBACK":
		err = s.tx.Rollback()
		s.tx = nil
	default:
		_, err = s.tx.Exec(statement)
	}
	return err
}
