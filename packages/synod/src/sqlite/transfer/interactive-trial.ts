/**
 * Finds the parts of an existing file's schema that `synod/libsql` cannot replicate. It creates them in a transaction
 * on an empty database, so the rules are the same as at run time.
 *
 * @module
 */
import type { DatabaseSync } from 'node:sqlite'
import { Writes } from '../../machine/index.ts'
import { nativeChecksum } from '../../runtime/index.ts'
import { ReplayStorage } from '../replay/replay-storage.ts'
import { identifier } from '../tables.ts'
import { columnsOf, defaultQuery, objectsOf, placeOf, standInFor, type SchemaObject } from './schema-problems.ts'

/** Runs a statement, and returns why it fails, or undefined if it succeeds. */
type Attempt = (sql: string) => string | undefined

/**
 * Describes each problem with its table, as in `table notes, default of created: …`. The empty database is created in
 * `directory`, because a storage in memory needs a newer Node.js.
 */
export function interactiveProblemsOf(db: DatabaseSync, directory: string): string[] {
  const storage = new ReplayStorage({ directory, isByzantine: false, checksum: nativeChecksum })
  try {
    const inputs = { now: 0, seed: () => 'trial' }
    const change = storage.writeRecorder.beginChange(inputs, new Writes())
    const attempt: Attempt = (sql) => {
      const outcome = change.execute(sql, [])
      return outcome.type === 'failure' ? outcome.message : undefined
    }

    return problemsIn(db, attempt)
  } finally {
    storage.close()
  }
}

function problemsIn(db: DatabaseSync, attempt: Attempt): string[] {
  const objects = objectsOf(db)
  const problems: string[] = []
  const createdTables: string[] = []

  for (const object of objects) {
    const problem = create(db, object, objects, attempt)
    if (problem !== undefined) problems.push(`${placeOf(object)}: ${problem}`)
    else if (object.type === 'table') createdTables.push(object.name)
  }

  // SQLite checks a default, or the body of a trigger, only in a statement that uses it. That needs the whole schema.
  const triggered = new Set(objects.filter(({ type }) => type === 'trigger').map(({ table }) => table.toLowerCase()))
  for (const table of createdTables) {
    problems.push(...defaultProblems(db, table, attempt))
    if (triggered.has(table.toLowerCase())) problems.push(...triggerProblems(db, table, attempt))
  }
  return problems
}

/** If the object's table was refused, a plain one takes its place, so that the object's own problems still show. */
function create(
  db: DatabaseSync,
  object: SchemaObject,
  objects: readonly SchemaObject[],
  attempt: Attempt,
): string | undefined {
  const problem = attempt(object.sql)
  if (problem === undefined || !lacksTable(problem)) return problem

  const [standIn] = standInFor(db, object, objects)
  if (standIn === undefined) return problem
  return attempt(standIn.sql) ?? attempt(object.sql)
}

function defaultProblems(db: DatabaseSync, table: string, attempt: Attempt): string[] {
  return columnsOf(db, table).flatMap(({ name, declaredDefault }) => {
    const problem = declaredDefault === undefined ? undefined : attempt(defaultQuery(declaredDefault))
    return problem === undefined ? [] : [`table ${table}, default of ${name}: ${problem}`]
  })
}

/** Runs each kind of write on no rows. */
function triggerProblems(db: DatabaseSync, name: string, attempt: Attempt): string[] {
  const table = identifier(name)
  const storedColumns = columnsOf(db, name).filter(({ isGenerated }) => !isGenerated)
  const assignments = storedColumns.map((column) => `${identifier(column.name)} = NULL`)
  const writes = [
    `INSERT INTO ${table} SELECT ${storedColumns.map(() => 'NULL').join(', ')} WHERE 0`,
    `UPDATE ${table} SET ${assignments.join(', ')}`,
    `DELETE FROM ${table}`,
  ]

  // A table that is missing has been reported already, or is missing in the file too.
  const problems = writes.flatMap((sql) => attempt(sql) ?? []).filter((problem) => !lacksTable(problem))
  return Array.from(new Set(problems), (problem) => `table ${name}, a write with its triggers: ${problem}`)
}

function lacksTable(problem: string): boolean {
  return problem.startsWith('no such table')
}
