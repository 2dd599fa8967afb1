// oxlint-disable no-restricted-imports -- an optional peer, which only `synod/drizzle` loads
import { existsSync } from 'node:fs'
import { join, resolve } from 'node:path'
import { fileURLToPath } from 'node:url'
import { readMigrationFiles, type MigrationMeta } from 'drizzle-orm/migrator'
import { systemFailure } from '../../runtime/index.ts'
import { tokensOf } from '../sql-rules.ts'

/**
 * Reads the folder that `drizzle-kit generate` writes, and returns the `migrations` for `sqlite`. A file that was checked
 * out with CRLF line ends is read with LF.
 */
export function readMigrations(folder: string | URL): string[] {
  const migrationsFolder = typeof folder === 'string' ? resolve(folder) : fileURLToPath(folder)
  return filesIn(migrationsFolder).map(({ sql }) => scriptOf(withLfLineEnds(sql)))
}

function filesIn(migrationsFolder: string): MigrationMeta[] {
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
 * Members must store the same text for a literal of several lines, wherever their code was checked out. Git converts all
 * line ends of a file or none, so a file with both kinds has them on purpose.
 */
function withLfLineEnds(statements: readonly string[]): readonly string[] {
  const hasBareLf = statements.some((sql) => /(?<!\r)\n/.test(sql))
  return hasBareLf ? statements : statements.map((sql) => sql.replaceAll('\r\n', '\n'))
}

/** Joins the statements of one migration, which Drizzle has split at its breakpoints. */
function scriptOf(statements: readonly string[]): string {
  const last = statements.length - 1
  return statements.map((sql, at) => (at < last ? terminated(sql) : sql)).join('\n')
}

/**
 * Adds a missing semicolon, since a custom migration may end a statement with a breakpoint alone. A needless one would
 * change the migration's fingerprint.
 */
function terminated(sql: string): string {
  const lastToken = tokensOf(sql).at(-1)
  return lastToken === undefined || lastToken === ';' ? sql : `${sql}\n;`
}
