/**
 * Each member of a new cluster loads a dump by itself, and all must get the same bytes. A hand-written script may use the
 * clock or random numbers, often through a column's default, and its members could then never form a cluster.
 *
 * @module
 */
import type { DatabaseSync } from 'node:sqlite'
import { replaceDateFunctions, replaceRandomFunctions } from '../../sqlite/commands/statements/functions.ts'
import { additionsOf, type Extensions } from '../../sqlite/extensions.ts'

/** 2048 is SQLITE_DETERMINISTIC, and `s` stands for a scalar function. */
const selectVaryingFunctions = `SELECT lower(name) AS name, narg FROM pragma_function_list
  WHERE type = 's' AND flags & 2048 = 0`

/** Makes a statement fail once it evaluates such a function. A definition may still contain one. */
export function refuseVaryingValues(db: DatabaseSync, extensions: Extensions): void {
  // A CHECK stores nothing, so it may use them. The import's integrity check evaluates it later, for every row.
  db.exec('PRAGMA ignore_check_constraints = ON')

  const inputs = {
    get now(): number {
      throw differsOnEachMember('the current time')
    },
    random(): number {
      throw differsOnEachMember('a random number')
    },
  }
  // An index may call a date function, so those must count as deterministic.
  replaceDateFunctions(db, () => inputs, true)
  replaceRandomFunctions(db, () => inputs)

  const added = additionsOf(extensions).functions
  for (const row of db.prepare(selectVaryingFunctions).all()) {
    const name = String(row['name'])
    if (!added.has(name)) continue

    const refuse = (): never => {
      throw differsOnEachMember(`the result of ${name}()`)
    }
    // Node.js takes the number of arguments from the function's `length`. SQLite's -1 stands for any number.
    const argumentCount = Number(row['narg'])
    Object.defineProperty(refuse, 'length', { value: argumentCount })
    db.function(name, { varargs: argumentCount < 0 }, refuse)
  }
}

function differsOnEachMember(value: string): Error {
  return new Error(
    `the statement, a default or a trigger uses ${value}, which would differ on each member. Load the dump once with ` +
      '`sqlite3 new.db < DUMP`, and give each member a copy of new.db',
  )
}
