import { DatabaseSync } from 'node:sqlite'
import { expect, onTestFinished, test } from 'vitest'
import { withCallsReplaced } from './counter-calls.ts'
import { LocalDatabase } from './database.ts'
import { withViewsExpanded } from './view-expansion.ts'

// Goal: a query has the same rows once its views are expanded, and its calls of the counters are replaced.
// Method: the original runs while SQLite's counters have the values. The rewritten query runs after they have changed.

const schema = `
  CREATE TABLE t (v);
  CREATE TABLE hidden (v);
  CREATE VIEW total AS SELECT total_changes();
  CREATE VIEW "Odd ""name" (a, [b c]) AS SELECT changes(), last_insert_rowid() -- comment
  ;
  CREATE VIEW nested AS WITH own AS (SELECT * FROM total) SELECT v, own.* FROM t, own ORDER BY v DESC;
  CREATE VIEW unhidden AS SELECT v + changes() AS v FROM hidden;
  CREATE VIEW twin AS SELECT changes() AS twin;
  CREATE VIEW covered AS SELECT changes();
  CREATE VIEW broken AS SELECT * FROM missing;
  CREATE TEMP TABLE hidden (v);
  CREATE TEMP TABLE covered AS SELECT 'temporary';
  CREATE TEMP VIEW twin AS SELECT twin + total_changes() AS twin FROM main.twin;
  CREATE TEMP VIEW scratch AS SELECT v + changes() FROM hidden;
  INSERT INTO main.hidden VALUES (10);
  INSERT INTO temp.hidden VALUES (20);
  INSERT INTO t VALUES (2), (3), (1)`

test.each([
  'SELECT * FROM total; -- comment',
  'SELECT "total_changes()" FROM TOTAL',
  'SELECT a, [b c] FROM [odd "name]',
  'SELECT * FROM nested',
  'SELECT v FROM nested ORDER BY v LIMIT 2',
  'SELECT total.*, main.total.[total_changes()] FROM main.total',
  'SELECT * FROM unhidden, scratch, hidden',
  'SELECT * FROM twin UNION ALL SELECT * FROM main.twin UNION ALL SELECT * FROM temp.twin',
  'SELECT * FROM covered, main.covered AS original',
  'WITH total AS (SELECT 0) SELECT * FROM total, nested',
  'VALUES (5 IN total)',
  'SELECT [max(1, changes())], [changes()] FROM (SELECT DISTINCT max(1, changes()), changes() FROM t)',
  'SELECT [changes() IS DISTINCT FROM 3] FROM (SELECT changes() IS DISTINCT FROM 3)',
])('%s', (query) => {
  const db = new LocalDatabase(new DatabaseSync(':memory:'))
  onTestFinished(() => db.close())
  db.exec(schema)
  const expected = db.rows(query)
  db.exec('CREATE TABLE later (v); INSERT INTO later VALUES (0)')

  const rewritten = withCallsReplaced(withViewsExpanded(query, db), {
    lastInsertRowid: 3n,
    changes: 3n,
    totalChanges: 5n,
  })

  expect(db.rows(rewritten)).toEqual(expected)
})
