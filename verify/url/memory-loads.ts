/** Equal requests that arrive at once. The large queries and arguments cost ten times the budget together, or more. */
export interface Load {
  readonly body: () => string
  readonly callers: number
  /** Whether every second caller has the read-only token, whose budget is separate. */
  readonly isForReaders?: boolean
  /** What each caller must get, if it is not served. */
  readonly outcome?: string
}

export const numbers = (count: number): string =>
  `WITH RECURSIVE numbers (n) AS (SELECT 1 UNION ALL SELECT n + 1 FROM numbers LIMIT ${count})`

export const schema = `
  CREATE TABLE orders (id INTEGER PRIMARY KEY, customer INTEGER, total REAL, note TEXT, at TEXT);
  ${numbers(100_000)} INSERT INTO orders SELECT n, n % 997, n * 0.25, hex(randomblob(20)), datetime() FROM numbers;
  CREATE TABLE files (name TEXT, content BLOB);
  INSERT INTO files VALUES ('film', randomblob(20000000));
  CREATE TABLE sink (v);
  CREATE TRIGGER forget BEFORE INSERT ON sink BEGIN SELECT raise(IGNORE); END`

export function pipelineOf(...requests: readonly object[]): string {
  return JSON.stringify({ requests: [...requests, { type: 'close' }] })
}

export function execute(sql: string, args: readonly object[] = []): object {
  return { type: 'execute', stmt: { sql, args } }
}

function query(sql: string): Pick<Load, 'body' | 'isForReaders'> {
  return { body: () => pipelineOf(execute(sql)), isForReaders: true }
}

/** A transaction in the form in which libSQL's client sends its batches. */
function batchOf(count: number): string {
  const args = [{ type: 'integer', value: '7' }]
  const inserts = Array.from({ length: count }, () => ({ sql_id: 1, args }))

  const statements = [{ sql: 'BEGIN' }, ...inserts, { sql: 'COMMIT' }]
  const steps = statements.map((stmt, at) => ({ stmt, condition: at === 0 ? null : { type: 'ok', step: at - 1 } }))
  const rollback = { stmt: { sql: 'ROLLBACK' }, condition: { type: 'not', cond: { type: 'ok', step: count + 1 } } }

  const storing = { type: 'store_sql', sql_id: 1, sql: 'INSERT INTO sink VALUES (?)' }
  return pipelineOf(storing, { type: 'batch', batch: { steps: [...steps, rollback] } })
}

/** SQLite has all arguments of a function in memory at once. */
const manyLargeValues = `length(max(${Array.from({ length: 40 }, (_, at) => `zeroblob(30000000) || ${at}`).join()}))`

const allOrders = execute('SELECT * FROM orders')

export const loads: Readonly<Record<string, Load>> = {
  'queries of 100,000 rows': { ...query('SELECT * FROM orders'), callers: 40 },
  'queries of 400,000 small blobs': { ...query(`${numbers(400_000)} SELECT randomblob(16) FROM numbers`), callers: 20 },
  'queries of one blob of 20 MB': { ...query("SELECT content FROM files WHERE name = 'film'"), callers: 40 },
  'queries of one text of 20 MB': { ...query("SELECT printf('%.*c', 20000000, 'a') FROM files"), callers: 40 },
  'queries in read transactions': {
    body: () => pipelineOf(execute('BEGIN READONLY'), allOrders, execute('SELECT 1'), execute('COMMIT')),
    isForReaders: true,
    callers: 20,
  },
  'updates that return 100,000 rows': {
    body: () => pipelineOf(execute('UPDATE orders SET customer = customer RETURNING *')),
    callers: 12,
  },
  'arguments of 30 MB': {
    body: () => pipelineOf(execute('INSERT INTO sink VALUES (?)', [{ type: 'text', value: 'a'.repeat(30e6) }])),
    callers: 24,
  },
  'batches of 100,000 statements': { body: () => batchOf(100_000), callers: 6 },
  'statements of 10 MB': {
    body: () => pipelineOf(execute(`INSERT INTO sink VALUES ${"('an order'),".repeat(800_000)} (0)`)),
    callers: 6,
  },
  'queries of a value of 600 MB': { ...query('SELECT randomblob(600000000)'), callers: 8, outcome: 'SQLITE_TOOBIG' },
  'writes and queries that each need 1.2 GB in SQLite': {
    body: () => pipelineOf(execute(`INSERT INTO sink SELECT ${manyLargeValues}`), execute(`SELECT ${manyLargeValues}`)),
    callers: 12,
    outcome: 'SQLITE_NOMEM',
  },
  'bodies of nested lists': { body: () => '['.repeat(30e6), callers: 8, outcome: 'status 400' },
  'bodies of empty objects': { body: () => `[${'{},'.repeat(10e6)}{}]`, callers: 8, outcome: 'status 413' },
}
