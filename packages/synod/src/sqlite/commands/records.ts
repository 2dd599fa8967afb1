import type { DatabaseSync } from 'node:sqlite'

// Reads and writes `synod_records`, a table of Synod's own in a member's SQLite database. It holds sessions, effects,
// timers and the like, as texts by key. The table is created together with the _bookmark_, the row that says how much
// of the log the database contains.

/** Returns all records. The database must have a bookmark, or else the table does not exist. */
export function readRecords(db: DatabaseSync): Map<string, string> {
  const rows = db.prepare('SELECT key, value FROM synod_records').all()
  return new Map(rows.map(({ key, value }) => [String(key), String(value)]))
}

/** Writes the changed records, and deletes those whose value is undefined. The database must have a bookmark. */
export function writeRecords(db: DatabaseSync, changes: ReadonlyMap<string, string | undefined>): void {
  // An upsert is cheaper than REPLACE, which would give the row a new rowid, and thus write to the table's index too.
  const put = db.prepare('INSERT INTO synod_records VALUES (?, ?) ON CONFLICT DO UPDATE SET value = excluded.value')
  const remove = db.prepare('DELETE FROM synod_records WHERE key = ?')

  for (const [key, value] of changes) {
    if (value === undefined) remove.run(key)
    else put.run(key, value)
  }
}

const recordsPerStep = 500

/**
 * Makes the stored records equal to `records`, in a database that was copied from a peer. There may be many records, so
 * it yields after each batch.
 */
export function* replaceRecords(db: DatabaseSync, records: ReadonlyMap<string, string>): Generator<void> {
  yield* deleteOtherRecords(db, records)
  yield* writeDifferingRecords(db, records)
}

function* deleteOtherRecords(db: DatabaseSync, records: ReadonlyMap<string, string>): Generator<void> {
  const batchAfter = db.prepare(
    `SELECT rowid, key FROM synod_records WHERE rowid > ? ORDER BY rowid LIMIT ${recordsPerStep}`,
  )
  const remove = db.prepare('DELETE FROM synod_records WHERE key = ?')

  let rows = batchAfter.all(0)
  while (rows.length > 0) {
    for (const { key } of rows) if (!records.has(String(key))) remove.run(String(key))
    if (rows.length === recordsPerStep) yield

    const lastRowid = Number(rows.at(-1)?.['rowid'])
    rows = batchAfter.all(lastRowid)
  }
}

/** A peer's copy has nearly all records already, so a row is written only if its value differs. */
function* writeDifferingRecords(db: DatabaseSync, records: ReadonlyMap<string, string>): Generator<void> {
  const put = db.prepare(
    'INSERT INTO synod_records VALUES (?, ?) ON CONFLICT DO UPDATE SET value = excluded.value WHERE value <> excluded.value',
  )
  let count = 0
  for (const [key, value] of records) {
    put.run(key, value)
    count++
    if (count % recordsPerStep === 0) yield
  }
}
