/**
 * Generates the statements that change a schema. Most come as a few statements that leave the usual objects in place.
 *
 * @module
 */
import { anyTable, maybe, oneOf, several, tablesOf, type Context } from './context.ts'
import { createIndex, createRangeTable, createSearchTable, generatedColumn, indexName } from './definitions.ts'
import { tableBody, triggerBody, viewBody } from './definitions.ts'

export function initialSchema(context: Context): string[] {
  const { draw, features, area } = context

  return [
    ...tablesOf(area).map((table) => `CREATE TABLE ${table} ${tableBody(context)}`),
    `CREATE TABLE ${area}_log (id INTEGER PRIMARY KEY, entry)`,
    `CREATE VIEW ${area}_view AS ${viewBody(context)}`,
    `CREATE VIEW ${area}_counters AS SELECT changes(), total_changes(), last_insert_rowid()`,
    ...(features.virtualTables ? [createSearchTable(context), createRangeTable(context)] : []),
    ...several(draw, 2, () => createIndex(context)),
    ...(features.triggers ? several(draw, 3, () => createTrigger(context)) : []),
  ]
}

/** Needs the scope `schema`. */
export function schemaChange(context: Context): string[] {
  const { draw, features, area } = context
  const table = anyTable(context)

  return oneOf(draw, [
    [4, () => [createIndex(context)]],
    [3, () => [`DROP INDEX${maybe(draw, 0.5, 'IF EXISTS')} ${indexName(context)}`]],
    [features.triggers && 3, () => [createTrigger(context)]],
    [features.triggers && 2, () => [`DROP TRIGGER ${triggerName(context)}`]],
    [2, () => [`DROP VIEW ${area}_view`, `CREATE VIEW ${area}_view AS ${viewBody(context)}`]],
    [2, () => [`DROP TABLE IF EXISTS main.${table}`, `CREATE TABLE ${table} ${tableBody(context)}`]],
    [1, () => rebuildTable(context, table)],
    [5, () => [`SELECT count(*) FROM pragma_table_info('${table}') WHERE name = 'extra'`, alterTable(context, table)]],
    [2, () => [alterTable(context, table)]],
    [1, () => [`ALTER TABLE ${table} RENAME TO ${area}_moved`, `ALTER TABLE ${area}_moved RENAME TO ${table}`]],
    [1, () => [`DROP TABLE IF EXISTS ${area}_copy`, `CREATE TABLE ${area}_copy AS SELECT * FROM ${table}`]],
    [2, () => [`${draw.of(['ANALYZE', 'REINDEX'])} ${table}`]],
    [features.virtualTables && 1, () => [`DROP TABLE ${area}_search`, createSearchTable(context)]],
    [features.virtualTables && 1, () => [`DROP TABLE ${area}_ranges`, createRangeTable(context)]],
    [features.settings && 1, () => editSchemaTable(context)],
  ])
}

/** Other clients cannot see these objects, so this needs only the scope `area`. */
export function temporaryChange(context: Context): string[] {
  const { draw, features, area } = context

  // The last of these hides a table of the main database.
  const table = `${area}_${draw.of(['scratch', 'scratch', 'scratch', 'three'])}`
  const withoutKeys = { ...context, features: { ...features, constraints: false, deferredKeys: false } }

  return oneOf(draw, [
    [5, () => [`CREATE TEMP TABLE IF NOT EXISTS ${table} ${tableBody(withoutKeys)}`]],
    [1, () => [`CREATE TABLE temp.${table} AS SELECT id, amount, label, parent FROM ${anyTable(context)}`]],
    [1, () => [`CREATE UNIQUE INDEX temp.${area}_lookup ON ${area}_scratch (label)`]],
    [2, () => [`CREATE TEMP VIEW ${area}_draft AS ${viewBody(context)}`]],
    [features.triggers && 2, () => [`CREATE TEMP TRIGGER ${area}_hook ${triggerBody(context)}`]],
    [2, () => [`DROP TABLE IF EXISTS temp.${table}`]],
    [1, () => [`DROP VIEW IF EXISTS temp.${area}_draft`]],
    [1, () => [`DROP TRIGGER IF EXISTS temp.${area}_hook`]],
  ])
}

function triggerName({ draw, area }: Context): string {
  return `${area}_trigger${draw.below(4)}`
}

function createTrigger(context: Context): string {
  return `CREATE TRIGGER ${triggerName(context)} ${triggerBody(context)}`
}

function alterTable(context: Context, table: string): string {
  const { draw } = context

  const change = oneOf(draw, [
    [3, () => `ADD COLUMN extra ${draw.of(['TEXT', 'INTEGER NOT NULL DEFAULT 1', 'INT CHECK (amount < 15)'])}`],
    [1, () => `ADD COLUMN ${generatedColumn(context, 'extra', 'VIRTUAL')}`],
    [3, () => `DROP COLUMN ${draw.of(['extra', 'extra', 'derived', 'renamed'])}`],
    [1, () => 'RENAME COLUMN extra TO renamed'],
  ])
  return `ALTER TABLE ${table} ${change}`
}

/** This is how migration tools change a table's definition. */
function rebuildTable(context: Context, table: string): string[] {
  const successor = `${context.area}_next`
  const columns = 'id, amount, label, parent'

  return [
    `DROP TABLE IF EXISTS ${successor}`,
    `CREATE TABLE ${successor} ${tableBody(context)}`,
    `INSERT OR IGNORE INTO ${successor} (${columns}) SELECT ${columns} FROM ${table}`,
    `DROP TABLE main.${table}`,
    'PRAGMA legacy_alter_table = ON',
    `ALTER TABLE ${successor} RENAME TO ${table}`,
    'PRAGMA legacy_alter_table = OFF',
  ]
}

function editSchemaTable(context: Context): string[] {
  return [
    'PRAGMA writable_schema = ON',
    `UPDATE sqlite_master SET sql = replace(sql, 'amount < 18', 'amount < 19') WHERE name = '${anyTable(context)}'`,
    'PRAGMA writable_schema = RESET',
  ]
}
