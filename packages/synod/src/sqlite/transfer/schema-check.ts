/**
 * Before an existing SQLite file is imported, checks that it has the schema that the machine's migrations create. It
 * runs the migrations on an empty database, describes both schemas as sets of short texts, and compares those.
 *
 * @module
 */
import type { DatabaseSync } from 'node:sqlite'
import { isError } from '../../core/index.ts'
import { previewOf } from '../migrations.ts'

/**
 * Selects the user's tables, indexes, views and triggers. It leaves out SQLite's own objects, Synod's two tables, and
 * the "shadow" tables in which a virtual table, such as a full-text index, keeps its data.
 */
const selectUserObjects = `
  SELECT rowid, * FROM sqlite_master
  WHERE name NOT GLOB 'sqlite_*' AND name NOT IN ('synod_state', 'synod_records')
    AND name NOT IN (SELECT name FROM pragma_table_list WHERE type = 'shadow')`

/**
 * Breaks a schema into "parts", each described by a short text. The SQL that created the schema cannot be compared,
 * because different tools write the same schema in different ways.
 *
 * Each row has the text (`part`) and the table to which it belongs (`owner`). The four SELECTs produce, in order:
 *
 * - objects: `table users`, `index users_by_name`
 * - columns: `column users.name text not null`
 * - unique keys other than the primary key: `unique key users (name, email)`
 * - foreign keys: `foreign key posts.author to users on delete cascade`
 */
const selectParts = `
  WITH objects AS (${selectUserObjects}), tables AS (SELECT name AS owner FROM objects WHERE type = 'table')
  SELECT tbl_name AS owner, type || ' ' || name AS part FROM objects
  UNION ALL SELECT owner, 'column ' || owner || '.' || name || rtrim(' ' || type) || iif(pk, ' primary key', iif("notnull", ' not null', ''))
    FROM tables, pragma_table_xinfo(owner)
  UNION ALL SELECT owner, 'unique key ' || owner || ' (' || (SELECT group_concat(ifnull(name, 'expression'), ', ') FROM pragma_index_info(list.name)) || ')'
    FROM tables, pragma_index_list(owner) AS list WHERE "unique" AND origin <> 'pk'
  UNION ALL SELECT owner, 'foreign key ' || owner || '.' || "from" || ' to ' || "table" || ' on delete ' || on_delete
    FROM tables, pragma_foreign_key_list(owner)`

/**
 * Other tools record their progress in tables such as `_prisma_migrations`. An imported file may contain such a table,
 * although the machine's migrations do not create it.
 */
const migrationToolTable = /migration/i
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
  const extra = [...found]
    .filter(([part, table]) => !expected.has(part) && !migrationToolTable.test(table))
    .map(([part]) => part)
  if (missing.length + extra.length > 0) {
    const differences = sentenceListing('It lacks', missing) + sentenceListing('The migrations lack', extra)
    const advice = 'Set `applied` to the number of migrations that it has had, or correct them'
    throw new Error(`its schema is not the one after migration ${migrations.length}. ${differences}${advice}`)
  }

  checkCanBeReplicated(db)
}

/** Returns a map from the description of each part of the schema to the table to which that part belongs. */
function partsOf(db: DatabaseSync): Map<string, string> {
  const rows = db.prepare(selectParts).all()
  // SQLite ignores the case of names and types, so the comparison does too.
  return new Map(rows.map(({ part, owner }) => [String(part).toLowerCase(), String(owner)]))
}

/** Returns a sentence such as "It lacks: a, b, and 3 more. ", or nothing if there are no items. */
function sentenceListing(label: string, items: readonly string[]): string {
  if (items.length === 0) return ''

  const more = items.length > listedMax ? `, and ${items.length - listedMax} more` : ''
  return `${label}: ${items.slice(0, listedMax).join(', ')}${more}. `
}

/**
 * Throws if the file's schema uses SQL that Synod forbids in a migration. To find out, this joins the schema's CREATE
 * statements into one migration, and runs that on an empty database.
 */
function checkCanBeReplicated(db: DatabaseSync): void {
  const definitions = db.prepare(`${selectUserObjects} ORDER BY rowid`).all()
  // The semicolon goes on a new line, in case a definition ends with a `--` comment.
  const migrations = [definitions.map(({ sql }) => String(sql)).join('\n;')]

  try {
    previewOf(migrations, migrations.length).db.close()
  } catch (error) {
    // The error of a failed migration has the actual reason as its cause. Only that reason concerns the user.
    if (!(isError(error) && isError(error.cause))) throw error
    throw new Error(`its schema cannot be replicated: ${error.cause.message}`, { cause: error })
  }
}
