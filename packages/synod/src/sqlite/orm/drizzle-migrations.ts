// oxlint-disable no-restricted-imports -- an optional peer, which only `synod/drizzle` loads
import { existsSync } from 'node:fs'
import { join, resolve } from 'node:path'
import { fileURLToPath } from 'node:url'
import { readMigrationFiles, type MigrationMeta } from 'drizzle-orm/migrator'
import { systemFailure } from '../../runtime/index.ts'
import { tokensOf } from '../statements/sql-tokens.ts'

/**
 * Reads the folder that `drizzle-kit generate` writes, and returns the `migrations` for `sqlite`. A file that was
 * checked out with CRLF line ends is read with LF.
 */
export function readMigrations(folder: string | URL): string[] {
  const migrationsFolder = typeof folder === 'string' ? resolve(folder) : fileURLToPath(folder)
  return readFiles(migrationsFolder).map(({ sql: statements }) => scriptOf(withLfLineEnds(statements)))
}

function readFiles(migrationsFolder: string): MigrationMeta[] {
  const journal = join(migrationsFolder, 'meta/_journal.json')
  if (!existsSync(journal))
    throw new Error(
      `${migrationsFolder} has no meta/_journal.json: run \`drizzle-kit generate\` with a drizzle-kit before 1.0, and ` +
        'deploy its folder with your code',
    )

  try {
    return readMigrationFiles({ migrationsFolder })
  } catch (cause) {
    throw new Error(
      `cannot read the migrations in ${journal}: ${systemFailure(cause).message}. Correct the folder, or restore it ` +
        'from version control',
      { cause },
    )
  }
}

/**
 * Undoes Git's conversion of line ends to CRLF. A string literal may span several lines, and members must store the
 * same text for it, whether or not their code was checked out on Windows.
 *
 * Git converts either all line ends of a file or none. So if a file has a plain LF anywhere, any CRLF in it is
 * deliberate.
 */
function withLfLineEnds(statements: readonly string[]): readonly string[] {
  const hasBareLf = statements.some((sql) => /(?<!\r)\n/.test(sql))
  return hasBareLf ? statements : statements.map((sql) => sql.replaceAll('\r\n', '\n'))
}

/**
 * Drizzle splits a migration's file at its `--> statement-breakpoint` comments. This joins the parts into one script.
 */
function scriptOf(statements: readonly string[]): string {
  const last = statements.length - 1
  return statements.map((sql, at) => (at < last ? terminated(sql) : sql)).join('\n')
}

/**
 * Adds a semicolon if the statement lacks one, since a hand-written migration may separate statements by breakpoints
 * alone. It adds no needless one, because that would change the hash by which a database recognizes the migration. The
 * semicolon goes on a new line, in case the statement ends with a comment.
 */
function terminated(sql: string): string {
  const lastToken = tokensOf(sql).at(-1)
  return lastToken === undefined || lastToken === ';' ? sql : `${sql}\n;`
}
