/**
 * Loads SQLite's extensions into connections, and finds out what they add.
 *
 * @module
 */
import { existsSync } from 'node:fs'
import type { DatabaseSync, DatabaseSyncOptions } from 'node:sqlite'
import { messageOf } from '../core/index.ts'
import { nodeSqlite } from './node-sqlite.ts'

/** The paths of the files to load. */
export type Extensions = readonly string[]

/** Opens a connection that has the extensions, and that can load no further ones. */
export function openWithExtensions(path: string, options: DatabaseSyncOptions, extensions: Extensions): DatabaseSync {
  const db = new (nodeSqlite().DatabaseSync)(path, { ...options, allowExtension: extensions.length > 0 })

  for (const file of extensions) {
    try {
      db.loadExtension(file)
    } catch (cause) {
      db.close()
      throw new Error(`cannot load the SQLite extension ${file}: ${loadProblem(file, cause)}`, { cause })
    }
  }
  db.enableLoadExtension(false)
  return db
}

/** Opens such a connection, passes it to `use`, and closes it again. */
export function withExtensions<Result>(
  path: string,
  options: DatabaseSyncOptions,
  extensions: Extensions,
  use: (db: DatabaseSync) => Result,
): Result {
  const db = openWithExtensions(path, options, extensions)
  try {
    return use(db)
  } finally {
    db.close()
  }
}

/** After any failure, SQLite tries the name with one more suffix, and reports only that this second file is missing. */
function loadProblem(file: string, cause: unknown): string {
  const message = messageOf(cause)
  const isAboutSecondFile = ['.so', '.dylib', '.dll'].some((suffix) => message.includes(file + suffix))
  if (!isAboutSecondFile) return message

  return existsSync(file)
    ? 'it is not a library for this system, or needs one that is missing'
    : 'the file does not exist'
}

/** The same function for the code of a thread, which is a string. It needs `DatabaseSync` in its scope. */
export const openWithExtensionsCode = `
  function openWithExtensions(path, options, extensions) {
    const db = new DatabaseSync(path, { ...options, allowExtension: extensions.length > 0 })
    for (const file of extensions) db.loadExtension(file)
    db.enableLoadExtension(false)
    return db
  }`

/**
 * Matches the error of a VACUUM whose schema needs an extension that is not loaded. Such a database can only be copied
 * as it is. A virtual table does not cause it, because VACUUM copies just its definition and its ordinary tables.
 */
export const missingExtension: RegExp = /^(?:no such|unknown) (?:function|collation sequence)/

/** What some extensions add to SQLite, or replace in it. */
export interface Additions {
  /** The names of functions, in lower case. */
  readonly functions: ReadonlySet<string>
  readonly hasCollations: boolean
}

export function additionsOf(extensions: Extensions): Additions {
  const plain = definitionsWith([])
  const extended = definitionsWith(extensions)

  const functions = [...extended.functions].filter(([signature]) => !plain.functions.has(signature))
  return {
    functions: new Set(functions.map(([, name]) => name)),
    hasCollations: extended.collationCount > plain.collationCount,
  }
}

interface Definitions {
  /** The name of each function, by a text that tells it from a built-in function of the same name. */
  readonly functions: ReadonlyMap<string, string>
  readonly collationCount: number
}

function definitionsWith(extensions: Extensions): Definitions {
  const db = openWithExtensions(':memory:', {}, extensions)
  try {
    const functions = db.prepare('SELECT lower(name) AS name, builtin, narg FROM pragma_function_list').all()
    return {
      functions: new Map(functions.map((row) => [JSON.stringify(row), String(row['name'])])),
      collationCount: db.prepare('PRAGMA collation_list').all().length,
    }
  } finally {
    db.close()
  }
}
