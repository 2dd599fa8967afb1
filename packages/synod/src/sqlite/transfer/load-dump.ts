/**
 * Runs a SQL dump in a new SQLite file. A dump is one transaction, so its COMMIT proves that it is complete.
 *
 * @module
 */
import type { DatabaseSync } from 'node:sqlite'
import { messageOf } from '../../core/index.ts'
import { missingExtension, openWithExtensions, type Extensions } from '../extensions.ts'
import { firstWordOf } from '../statements/sql-tokens.ts'
import { statementsOfDump, type DumpStatement } from './dump-statements.ts'

/** The settings of SQLite's shell. A dump writes a virtual table's definition and shadow tables directly. */
const likeTheShell = { defensive: false, enableForeignKeyConstraints: false, enableDoubleQuotedStringLiterals: true }

/**
 * A dump may fill SQLite's own tables although they do not exist here. `sqlite_sequence` outlives the last table with
 * AUTOINCREMENT, and only some builds of SQLite have the planner's statistics in `sqlite_stat4`.
 */
const missingInternalTable = /^no such table: sqlite_(?:sequence|stat[234])$/

/** Throws if a statement fails, or if the dump is incomplete. The caller then deletes `database`. */
export async function loadDump(
  chunks: AsyncIterable<Uint8Array>,
  database: string,
  extensions: Extensions,
): Promise<void> {
  const db = openWithExtensions(database, likeTheShell, extensions)
  try {
    // The file is temporary, so it need not survive a crash.
    db.exec('PRAGMA synchronous = OFF')

    let hasBegun = false
    let line = 1
    for await (const statements of statementsOfDump(chunks)) {
      for (const statement of statements) {
        run(db, statement)
        hasBegun ||= db.isTransaction
        line = statement.line
      }
    }

    if (db.isTransaction) throw brokenOff(line)
    if (!hasBegun) throw withoutTransaction()
  } finally {
    db.close()
  }
}

function run(db: DatabaseSync, { sql, line, isLast }: DumpStatement): void {
  const word = firstWordOf(sql)

  // This comes first, so that half a statement is not reported as a syntax error.
  const isCommit = word === 'COMMIT' || word === 'END'
  if (isLast && db.isTransaction && !isCommit && word !== 'ROLLBACK') throw brokenOff(line)

  if (word === 'ROLLBACK')
    throw new Error(`the dump is incomplete: its writer has met an error, and wrote ROLLBACK at line ${line}`)
  if (word === 'ATTACH' || word === 'VACUUM')
    throw new Error(`line ${line}: a dump may not use ${word}, which can write to other files: remove the statement`)

  try {
    db.exec(sql)
  } catch (cause) {
    const problem = messageOf(cause)
    if (missingInternalTable.test(problem)) return

    const needsExtension = missingExtension.test(problem) || problem.startsWith('no such module')
    const advice = needsExtension
      ? '. It needs an extension, or an addition of libSQL: load that, or edit the dump'
      : ''
    throw new Error(`line ${line}: ${problem}${advice}`, { cause })
  }
}

function brokenOff(line: number): Error {
  return new Error(`the dump is incomplete: it breaks off at line ${line}, before its COMMIT. Create it again`)
}

function withoutTransaction(): Error {
  return new Error(
    'it has SQL, but no BEGIN and COMMIT, so it may be a dump that has broken off. If it is complete, add those ' +
      'statements around it, or run it on a cluster with `synod replicate sql --write --file`',
  )
}
