/**
 * Before an existing SQLite file is imported, checks that it has the schema that the machine's migrations create. It
 * runs the migrations on an empty database, describes both schemas as sets of short texts, and compares those.
 *
 * @module
 */
import type { DatabaseSync } from 'node:sqlite'
import { isError } from '../../core/index.ts'
import { previewOf } from '../migrations.ts'

/** Selects the user's tables, indexes, views and triggers. */
const objects = `
  SELECT rowid, * FROM sqlite_master
  WHERE name NOT GLOB 'sqlite_*' AND name NOT IN ('synod_state', 'synod_records')
    AND name NOT IN (SELECT name FROM pragma_table_list WHERE type = 'shadow')`

/**
 * Describes each object, column, unique key and foreign key, as in `column users.name text not null`. Tools write one
 * schema in different ways, so the SQL text is not compared.
 */
const parts = `
  WITH objects AS (${objects}), tables AS (SELECT name AS owner FROM objects WHERE type = 'table')
  SELECT tbl_name AS owner, type || ' ' || name AS part FROM objects
  UNION ALL SELECT owner, 'column ' || owner || '.' || name || rtrim(' ' || type) || iif(pk, ' primary key', iif("notnull", ' not null', ''))
    FROM tables, pragma_table_xinfo(owner)
  UNION ALL SELECT owner, 'unique key ' || owner || ' (' || (SELECT group_concat(ifnull(name, 'expression'), ', ') FROM pragma_index_info(list.name)) || ')'
    FROM tables, pragma_index_list(owner) AS list WHERE "unique" AND origin <> 'pk'
  UNION ALL SELECT owner, 'foreign key ' || owner || '.' || "from" || ' to ' || "table" || ' on delete ' || on_delete
    FROM tables, pragma_foreign_key_list(owner)`

/**
 * Matches the tables in which other tools record their migrations. The file may have them, although the migrations do
 * not.
 */
const bookkeeping = /migration/i
/** An error message lists at most this many differences of each kind. */
const listedMax = 5

/** Throws unless the migrations create this database's schema, and Synod can replicate it. */
export function checkSchema(db: DatabaseSync, migrations: readonly string[]): void {
  // The preview is an empty in-memory database on which the migrations have run.
  const preview = previewOf(migrations, migrations.length).db
  const expected = partsOf(preview)
  const found = partsOf(db)
  preview.close()

  const missing = [...expected.keys()].filter((part) => !found.has(part))
  const extra = [...found].flatMap(([part, owner]) => (expected.has(part) || bookkeeping.test(owner) ? [] : part))
  if (missing.length + extra.length > 0)
    throw new Error(
      `its schema is not the one after migration ${migrations.length}. ${listed('It lacks', missing)}` +
        `${listed('The migrations lack', extra)}Set \`applied\` to the number of migrations that it has had, or correct them`,
    )

  checkRules(db)
}

/** Returns each part of the schema, with its table. */
function partsOf(db: DatabaseSync): Map<string, string> {
  const rows = db.prepare(parts).all()
  return new Map(rows.map(({ part, owner }) => [String(part).toLowerCase(), String(owner)]))
}

function listed(label: string, items: readonly string[]): string {
  const more = items.length > listedMax ? `, and ${items.length - listedMax} more` : ''
  return items.length === 0 ? '' : `${label}: ${items.slice(0, listedMax).join(', ')}${more}. `
}

/**
 * Throws if the file's schema uses SQL that a migration may not use. To find out, it runs the schema as one migration.
 */
function checkRules(db: DatabaseSync): void {
  const definitions = db.prepare(`${objects} ORDER BY rowid`).all()
  const script = definitions.map(({ sql }) => String(sql)).join('\n;')

  try {
    previewOf([script], 1).db.close()
  } catch (error) {
    if (!(isError(error) && isError(error.cause))) throw error
    throw new Error(`its schema cannot be replicated: ${error.cause.message}`, { cause: error })
  }
}
