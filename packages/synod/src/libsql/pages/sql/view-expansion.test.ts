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
  CREATE TABLE prices (price REAL);
  CREATE VIEW latest AS SELECT v FROM hidden WHERE main.hidden.rowid < last_insert_rowid();
  CREATE VIEW counted AS SELECT (SELECT count(*) FROM t), changes() AS twin;
  CREATE TEMP TABLE hidden (v);
  CREATE TEMP TABLE covered AS SELECT 'temporary';
  CREATE TEMP VIEW twin AS SELECT twin + total_changes() AS twin FROM main.twin;
  CREATE TEMP VIEW scratch AS SELECT v + changes() FROM hidden;
  CREATE TEMP VIEW catalog AS SELECT count(*), changes() FROM sqlite_temp_master;
  INSERT INTO prices VALUES (1.5);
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
  'VALUES (6 IN total)',
  'SELECT [max(1, changes())], [changes()] FROM (SELECT DISTINCT max(1, changes()), changes() FROM t)',
  'SELECT [changes() IS DISTINCT FROM 3] FROM (SELECT changes() IS DISTINCT FROM 3)',
  'WITH total AS (SELECT 0) SELECT * FROM main.total',
  'WITH total AS (SELECT * FROM main.total) SELECT total.* FROM total',
  'WITH early AS (SELECT * FROM total), total AS (SELECT 0) SELECT * FROM early, counted',
  'WITH t AS (SELECT 0) SELECT * FROM t, nested',
  'WITH RECURSIVE n (i) AS (SELECT * FROM total UNION SELECT i - 1 FROM n WHERE i > 3) SELECT * FROM n',
  'SELECT * FROM (WITH total AS (SELECT 0) SELECT * FROM total), total AS outside',
  'SELECT (SELECT main.twin FROM (SELECT 0 AS twin)) FROM counted AS main',
  'SELECT covered.[changes()] FROM main.covered',
  'SELECT *, main.twin.twin FROM main.twin, temp.twin',
  'SELECT * FROM (SELECT price FROM prices UNION ALL SELECT changes())',
  'SELECT changes(), last_insert_rowid() UNION SELECT 1, 9 ORDER BY last_insert_rowid()',
  'SELECT [changes() /* comment */] FROM (SELECT changes() /* comment */ FROM t)',
  '; SELECT * FROM total',
  'SELECT * FROM latest',
  'SELECT * FROM catalog',
  'SELECT [(SELECT count(*) FROM t)] FROM counted',
  'SELECT [(SELECT * FROM total)] FROM (SELECT (SELECT * FROM total))',
  'SELECT total.*, c.twin FROM t, (total) JOIN (prices, counted c) ON t.v IS DISTINCT FROM price, latest NOT INDEXED',
  'SELECT sum(nested.v) OVER a FROM nested WINDOW a AS (ORDER BY v), total AS (ORDER BY v)',
  "SELECT value, twin AS total FROM json_each('[1, 2]'), counted ORDER BY value, total",
])('%s', (query) => {
  const db = new LocalDatabase(new DatabaseSync(':memory:'))
  onTestFinished(() => db.close())
  db.exec(schema)
  const expected = db.rows(query)
  db.exec('CREATE TABLE later (v); INSERT INTO later VALUES (0)')

  const rewritten = withCallsReplaced(withViewsExpanded(query, db), {
    lastInsertRowid: 3n,
    changes: 3n,
    totalChanges: 6n,
  })

  expect(db.rows(rewritten)).toEqual(expected)
})
