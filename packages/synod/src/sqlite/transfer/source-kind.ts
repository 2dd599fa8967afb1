/**
 * Recognizes what an import has been given, by its contents. The errors state only the problem and what to do, and the
 * caller adds the path.
 *
 * @module
 */
import { createReadStream, existsSync, readdirSync, realpathSync, statSync } from 'node:fs'
import { dirname, join } from 'node:path'
import { buffer } from 'node:stream/consumers'
import { isLineageName } from '../../replicate/archive/layout.ts'
import { hasMember, ownerOfDirectory } from '../../runtime/index.ts'
import { firstWordOf } from '../statements/sql-tokens.ts'
import { encodingOf } from './dump-statements.ts'
import { hasPageFiles } from '../files/page-files.ts'

/** `directory` is the data directory of a member. `gzip` may contain any other kind of file. */
export type SourceKind = 'database' | 'dump' | 'backup' | 'directory' | 'gzip'

/** Enough for the comments that precede a dump's first statement. */
const startBytes = 64 * 1024
const firstWordsOfDumps = new Set(['PRAGMA', 'BEGIN', 'CREATE', 'DROP', 'INSERT'])

const archiveAdvice = 'restore it with `synod replicate serve --restore-from URL`, or `synod replicate archive restore`'
const packed = 'it is a zip, zstd, xz, bzip2 or tar file. Unpack it first: only gzip is read directly'
const otherDump = "it is a dump of PostgreSQL or MySQL: convert it to SQLite's dialect first"

/** Files that cannot be imported, by the bytes that they have at an offset, in Latin-1. */
const otherFiles: readonly (readonly [offset: number, magic: string, problem: string])[] = [
  [0, 'SYNODARC', `it is one object of an archive: ${archiveAdvice}`],
  [0, 'SYNOD', "it is one of a member's own files: import the member's whole directory"],
  [16, '\xed\xda\x0c\xed', 'it is a snapshot of etcd or of the key-value server: use `synod snapshot restore`'],
  [0, '\x37\x7f\x06', 'it is the WAL of a SQLite database: import the database, and keep the WAL beside it'],
  [0, 'PK\x03\x04', packed],
  [0, '\x28\xb5\x2f\xfd', packed],
  [0, '\xfd7zXZ', packed],
  [0, 'BZh', packed],
  [257, 'ustar\0', packed],
  [257, 'ustar  \0', packed],
  [0, 'PGDMP', otherDump],
  [0, '--\n-- PostgreSQL database dump', otherDump],
  [0, '-- MySQL dump', otherDump],
]

/** Throws if the path cannot be imported. `name` is the user's name for it, if it is a temporary copy. */
export async function sourceKindOf(path: string, name: string = path): Promise<SourceKind> {
  const stats = statSync(path)
  if (stats.isDirectory()) return kindOfDirectory(path)
  if (!stats.isFile()) throw new Error('it is not a regular file: save its contents to a file first')

  const bytes = await buffer(createReadStream(path, { end: startBytes - 1 }))
  const start = bytes.toString('latin1')
  if (start === '') return kindOfEmptyFile(name)
  if (start.startsWith('SQLite format 3\0')) return 'database'
  if (start.startsWith('SYNODSNP')) return 'backup'
  if (start.startsWith('\x1f\x8b')) return 'gzip'

  const [, , problem] = otherFiles.find(([offset, magic]) => start.startsWith(magic, offset)) ?? []
  if (problem !== undefined) throw new Error(problem)

  const text = new TextDecoder(encodingOf(bytes)).decode(bytes)
  if (firstWordsOfDumps.has(firstWordOf(text) ?? '')) return 'dump'

  throw new Error('file is not a database, a SQL dump or a Synod backup. An encrypted database must be decrypted first')
}

/** To SQLite, an empty file is an empty database. But a failed `.dump` leaves an empty file too. */
function kindOfEmptyFile(name: string): SourceKind {
  if (!/\.(?:sql|dump|gz|backup)$/i.test(name)) return 'database'
  throw new Error('it is empty, so the command that wrote it has probably failed')
}

function kindOfDirectory(path: string): SourceKind {
  if (ownerOfDirectory(path)?.program === 'server')
    throw new Error('it belongs to the key-value server: save its keys with `synod snapshot save FILE --data-dir`')
  if (hasMember(path)) return 'directory'

  if (readdirSync(path).some((name) => isLineageName(name))) throw new Error(`it is an archive: ${archiveAdvice}`)
  throw new Error("it is a directory, but not a member's data directory, which has the file `identity`")
}

/** A member writes its database file lazily, so its last acknowledged writes may be only in its journal. */
export function refuseMembersDatabase(path: string): void {
  const database = realpathSync(path)
  if (!hasPageFiles(database)) return

  const directory = dirname(database)
  const advice = existsSync(join(directory, 'identity'))
    ? `Import the directory ${directory} instead, or save it with \`synod replicate backup FILE --data ${directory}\``
    : "Import the member's whole directory instead"
  throw new Error(
    `it belongs to a member, and may lack that member's last writes. ${advice}. If only this file is usable, copy it ` +
      'to another directory without its `-undo` file, and import the copy',
  )
}
