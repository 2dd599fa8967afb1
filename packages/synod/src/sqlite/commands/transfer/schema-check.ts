/**
 * Before an existing SQLite file is imported, checks that it has the schema that the machine's migrations create. It
 * runs the migrations on an empty database, describes both schemas as sets of short texts, and compares those.
 *
 * @module
 */
import type { DatabaseSync } from 'node:sqlite'
import { previewOf } from '../migrations.ts'
import { problemsOf, selectUserObjects } from './schema-problems.ts'

/**
 * Breaks a schema into "parts", each described by a short text. The SQL that created the schema cannot be compared,
 * because different tools write the same schema in different ways.
 *
 * Each row has the text (`part`) and the table to which it belongs (`owner`). The four SELECTs produce, in order:
 *
 * - objects: `table users`, `index users_by_name on users`
 * - columns: `column users.name text not null`
 * - unique keys other than the primary key: `unique key users (name, email)`
 * - foreign keys: `foreign key posts.author to users on delete cascade`
 */
const selectParts = `
  WITH objects AS (${selectUserObjects}), tables AS (SELECT name AS owner FROM objects WHERE type = 'table')
  SELECT tbl_name AS owner, type || ' ' || name || iif(type IN ('index', 'trigger'), ' on ' || tbl_name, '') AS part FROM objects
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

/** Throws unless Synod can replicate this database's schema, and the migrations create it. Lists all problems. */
export function checkSchema(db: DatabaseSync, migrations: readonly string[]): void {
  // This comes first, because the migrations probably have the same problems, and would stop at the first one.
  const problems = problemsOf(db)
  if (problems.length > 0) {
    const lines = problems.map((problem) => `- ${problem}`).join('\n')
    throw new Error(`its schema cannot be replicated. Correct these in the file and in the migrations:\n${lines}`)
  }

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
}

/** Returns a map from the description of each part of the schema to the table to which that part belongs. */
function partsOf(db: DatabaseSync): Map<string, string> {
  const rows = db.prepare(selectParts).all()
  // SQLite ignores the case of names and types, so the comparison does too.
  return new Map(rows.map(({ part, owner }) => [String(part).toLowerCase(), String(owner)]))
}

/** Returns a sentence such as "It lacks: a, b. ", or nothing if there are no items. */
function sentenceListing(label: string, items: readonly string[]): string {
  return items.length === 0 ? '' : `${label}: ${items.join(', ')}. `
}
