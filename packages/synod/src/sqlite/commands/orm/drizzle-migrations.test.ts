import { mkdirSync, writeFileSync } from 'node:fs'
import { join } from 'node:path'
import { expect, test } from 'vitest'
import { apply, copy, folder, open, run, save, sumOf, type Store } from '../../../../test/fixtures/sqlite-store.ts'
import { withDatabase } from '../../node-sqlite.ts'
import { readBookmark } from '../bookmark.ts'
import { sqlite } from '../../index.ts'
import { fingerprintOf } from '../migrations.ts'
import { readMigrations } from './drizzle-migrations.ts'

// Goal: the line ends of a checkout do not change a migration. Method: one script with a literal of two lines.
//
// A `Store` is the SQLite database of one member. `save(store, index)` makes it durable as of that log index, and
// `sumOf` is its checksum. The database keeps a fingerprint of each migration that it has run, in its bookmark.

const withLf = `CREATE TABLE mails (body);\n--> statement-breakpoint\nINSERT INTO mails VALUES ('Hello,\nAda');\n`
const withCrlf = withLf.replaceAll('\n', '\r\n')
const scripts = { LF: withLf, CRLF: withCrlf }
const oneEntry = '{ "entries": [{ "tag": "0000_mails" }] }'

/** Creates a folder as drizzle-kit writes it, with one migration. */
function checkout(script: string | Buffer, journal: string | Buffer = oneEntry): string {
  const path = folder()
  mkdirSync(join(path, 'meta'))
  writeFileSync(join(path, 'meta/_journal.json'), journal)
  writeFileSync(join(path, '0000_mails.sql'), script)
  return path
}

const openCheckout = (directory: string, script: string): Store =>
  open(directory, sqlite({ migrations: readMigrations(checkout(script)), apply }))

/** Earlier releases ran a file with the line ends that it had. */
const openUnconverted = (directory: string, script: string): Store =>
  open(directory, sqlite({ migrations: [script], apply }))

const mailsIn = (store: Store): unknown => run(store, 'SELECT body FROM mails')

test('members with either line end store the same text, and have the same checksum', () => {
  const unix = openCheckout(folder(), withLf)
  const windows = openCheckout(folder(), withCrlf)

  expect(mailsIn(unix)).toEqual([{ body: 'Hello,\nAda' }])
  expect(mailsIn(windows)).toEqual([{ body: 'Hello,\nAda' }])
  expect(sumOf(windows)).toBe(sumOf(unix))
})

test('a file with both line ends keeps them', () => {
  const script = withLf.replace('Hello,\n', 'Hello,\r\n')

  expect(mailsIn(openCheckout(folder(), script))).toEqual([{ body: 'Hello,\r\nAda' }])
})

test.each([
  ['LF', 'CRLF'],
  ['CRLF', 'CRLF'],
  ['CRLF', 'LF'],
] as const)('a database that an earlier release created with %s keeps its fingerprint under %s', (before, after) => {
  const directory = folder()
  const earlier = openUnconverted(directory, scripts[before])
  const mails = mailsIn(earlier)
  save(earlier, 1)
  earlier.close()

  const upgraded = openCheckout(directory, scripts[after])
  expect(mailsIn(upgraded)).toEqual(mails)
  save(upgraded, 2)
  upgraded.close()

  const bookmark = withDatabase(join(directory, 'state.sqlite'), readBookmark)
  expect(bookmark?.migrations).toEqual([fingerprintOf(scripts[before])])
})

test('a member installs the snapshot of an earlier release that ran the migration with CRLF', () => {
  const earlier = openUnconverted(folder(), withCrlf)
  const mails = mailsIn(earlier)
  save(earlier, 1)

  const upgraded = openCheckout(folder(), withCrlf)
  copy(earlier.snapshot(), upgraded, 1)

  expect(mailsIn(upgraded)).toEqual(mails)
  expect(sumOf(upgraded)).toBe(sumOf(earlier))
})

test('any other edit of a literal is still refused', () => {
  const directory = folder()
  const store = openCheckout(directory, withLf)
  // A new store runs its migration only with its first command.
  run(store, 'SELECT body FROM mails')
  save(store, 1)
  store.close()

  expect(() => openCheckout(directory, withCrlf.replace('Ada', '\r\nAda'))).toThrow('migration 1 differs')
})

test.each([
  ['a syntax error', '<<<<<<< HEAD'],
  ['no entries', '{}'],
  ['an entry without a tag', '{ "entries": [{}] }'],
  ['an entry without a file', '{ "entries": [{ "tag": "0001_lost" }] }'],
])('the error for a journal with %s names it', (_, journal) => {
  const path = checkout(withLf, journal)

  expect(() => readMigrations(path)).toThrow(`cannot read the migrations in ${join(path, 'meta/_journal.json')}: `)
})

const withUmlaut = withLf.replace('Ada', 'Zürich')

test.each([
  ['Windows-1252', Buffer.from(withUmlaut, 'latin1'), "is not in UTF-8, at 'Hello,\nZ\uFFFDrich'"],
  ['UTF-16 with a byte-order mark', Buffer.from(`\uFEFF${withUmlaut}`, 'utf16le'), 'is in UTF-16'],
  ['UTF-16 without one', Buffer.from(withLf, 'utf16le'), 'is in UTF-16'],
  ['big-endian UTF-16', Buffer.from(`\uFEFF${withUmlaut}`, 'utf16le').swap16(), 'is in UTF-16'],
])('a migration in %s is refused', (_, bytes, reason) => {
  const path = checkout(bytes)

  expect(() => readMigrations(path)).toThrow(`the migration ${join(path, '0000_mails.sql')} ${reason}`)
})

test('a comment need not be in UTF-8', () => {
  const path = checkout(Buffer.from(`-- Zürich\n${withLf}`, 'latin1'))

  expect(readMigrations(path).map(fingerprintOf)).toEqual([fingerprintOf(withLf)])
})

test('a database with a garbled migration opens once the file has the garbled text in UTF-8', () => {
  const directory = folder()
  const garbled = Buffer.from(withUmlaut, 'latin1').toString()
  const earlier = openUnconverted(directory, garbled)
  const mails = mailsIn(earlier)
  save(earlier, 1)
  earlier.close()

  expect(mailsIn(openCheckout(directory, garbled))).toEqual(mails)
})

test('a journal may have a byte-order mark, but must not be in UTF-16', () => {
  const withMark = `\uFEFF${oneEntry}`

  expect(readMigrations(checkout(withLf, withMark))).toEqual(readMigrations(checkout(withLf)))
  expect(() => readMigrations(checkout(withLf, Buffer.from(withMark, 'utf16le')))).toThrow('journal is in UTF-16')
})
