import { isUtf8 } from 'node:buffer'
import { existsSync, readFileSync } from 'node:fs'
import { join, resolve } from 'node:path'
import { fileURLToPath } from 'node:url'
import { isPlainObject, messageOf } from '../../../core/index.ts'
import { tokensOf, withoutByteOrderMark } from '../../statements/sql-tokens.ts'

/** The comment with which drizzle-kit separates the statements of a migration. */
const breakpoint = '--> statement-breakpoint'
/** Decoding puts this character in place of bytes that are not UTF-8. */
const replacementCharacter = '\uFFFD'

/**
 * Reads the folder that `drizzle-kit generate` writes, and returns the `migrations` for `sqlite`. The files must be in
 * UTF-8. A file that was checked out with CRLF line ends is read with LF.
 */
export function readMigrations(folder: string | URL): string[] {
  const path = typeof folder === 'string' ? resolve(folder) : fileURLToPath(folder)

  return readFiles(path).map(({ file, bytes }) => {
    const statements = decodeMigration(file, bytes).split(breakpoint)
    return scriptOf(withLfLineEnds(statements))
  })
}

/** Reads the migrations that the folder's journal lists, in order. */
function readFiles(folder: string): { readonly file: string; readonly bytes: Buffer }[] {
  const journal = join(folder, 'meta/_journal.json')
  if (!existsSync(journal))
    throw new Error(
      `${folder} has no meta/_journal.json: run \`drizzle-kit generate\` with a drizzle-kit before 1.0, and ` +
        'deploy its folder with your code',
    )

  try {
    const files = tagsIn(readFileSync(journal)).map((tag) => join(folder, `${tag}.sql`))
    return files.map((file) => ({ file, bytes: readFileSync(file) }))
  } catch (cause) {
    throw new Error(
      `cannot read the migrations in ${journal}: ${messageOf(cause)}. Correct the folder, or restore it ` +
        'from version control',
      { cause },
    )
  }
}

/** Returns the journal's _tags_, which are the names of the migrations' files without `.sql`. */
function tagsIn(journal: Buffer): string[] {
  if (isUtf16(journal)) throw new Error('the journal is in UTF-16, but must be in UTF-8')

  const parsed: unknown = JSON.parse(withoutByteOrderMark(journal.toString()))
  const entries = isPlainObject(parsed) ? parsed['entries'] : undefined
  if (!Array.isArray(entries)) throw new Error('the journal has no list of `entries`')

  return entries.map((entry: unknown, at) => {
    const tag = isPlainObject(entry) ? entry['tag'] : undefined
    if (typeof tag !== 'string') throw new Error(`entry ${at + 1} has no \`tag\``)
    return tag
  })
}

/** Returns a migration's text. Throws if decoding would change its statements. Comments may have any bytes. */
function decodeMigration(file: string, bytes: Buffer): string {
  if (isUtf16(bytes)) throw new Error(`the migration ${file} is in UTF-16: save it as UTF-8`)

  const text = bytes.toString()
  if (isUtf8(bytes)) return text

  // A statement may begin on the line of a breakpoint, which would otherwise look like a comment.
  const tokens = text.split(breakpoint).flatMap((statement) => tokensOf(statement))
  const garbled = tokens.find((token) => token.includes(replacementCharacter))
  if (garbled === undefined) return text

  throw new Error(
    `the migration ${file} is not in UTF-8, at ${garbled.slice(0, 100)}: save it as UTF-8. If a cluster has already ` +
      'run it, keep the text that the cluster has stored instead, and correct the data in a new migration: ' +
      `node -e "fs.writeFileSync(process.argv[1], fs.readFileSync(process.argv[1], 'utf8'))" "${file}"`,
  )
}

/** UTF-16 begins with a byte-order mark, or with an ASCII character, of whose two bytes one is zero. */
function isUtf16(bytes: Buffer): boolean {
  if (bytes.length < 2) return false

  const firstTwoBytes = bytes.readUInt16BE(0)
  return firstTwoBytes === 0xfffe || firstTwoBytes === 0xfeff || bytes[0] === 0 || bytes[1] === 0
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
