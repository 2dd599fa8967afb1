/**
 * A disk that changes a byte, without an error.
 *
 * @module
 */
import { readdirSync } from 'node:fs'
import { choose } from 'synod/internal/core'
import { pick, within } from 'synod/internal/simulator'
import { databaseName } from '../../../../packages/synod/src/sqlite/database-name.ts'
import { frameBytes, frameHeaderBytes } from '../../../../packages/synod/src/libsql/pages/file/frame-writer.ts'
import { addToChecksum } from '../../../../packages/synod/src/libsql/pages/file/wal-index.ts'
import type { Host } from './host.ts'
import type { Entry } from './storage-driver.ts'
import { oneIn } from './trial.ts'

const walName = `${databaseName}-wal`
/** Where a frame's header has its checksum. */
const checksumOffset = 16
const commitsPerChange = 30
const runsPerChange = 70
/** A run begins with its flags, the size of the database and its checksum. */
const runHeaderBytes = 9
const recentWalBytes = 64 * 1024
const longValueBytes = 3000
/** Only the long values in the table `t` contain these. */
const runsOfLetters = ['x', 'y', 'z'].map((letter) => letter.repeat(64))

/** Sometimes changes a byte of the commit that SQLite has just written, from `start` on, before the member reads it. */
export function maybeChangeCommit(host: Host, start: number): void {
  const { trial } = host
  if (!host.mayMeet('changed bytes') || host.walBytes <= start) return

  // A large commit is rare, and is read in another way.
  const isLarge = host.walBytes - start > 2 ** 20
  if (!oneIn(trial, isLarge ? 3 : commitsPerChange)) return

  const bytes = host.volume.read(walName)
  const isWriteLost = bytes.length - start >= 2 * frameBytes && oneIn(trial, 3)

  if (isWriteLost) replaceLastFrame(host, bytes)
  else changeByte(host, walName, bytes, usedByteFrom(bytes, within(trial.random, start, bytes.length - 1)))

  host.damage = 'byte'
  trial.checks.count('bytes that changed in a commit before it was proposed')
}

/**
 * If the disk loses a write, the WAL may keep the frame of a transaction that was rolled back. Its page differs, but its
 * checksum can be valid.
 */
function replaceLastFrame(host: Host, wal: Buffer): void {
  const start = wal.length - frameBytes
  const frame = Buffer.from(Uint8Array.from(wal.subarray(start)).buffer)
  frame.writeUInt8(frame.readUInt8(frameBytes - 1) ^ 2, frameBytes - 1)

  // A frame's checksum continues that of the one before. It covers the first two words of its header, and its page.
  const earlier = start - frameBytes + checksumOffset
  const sum = Int32Array.of(wal.readInt32BE(earlier), wal.readInt32BE(earlier + 4))
  const words = new Int32Array(frame.buffer)
  addToChecksum(sum, words, 0, 2)
  addToChecksum(sum, words, frameHeaderBytes / 4, words.length)
  sum.forEach((word, at) => frame.writeInt32BE(word, checksumOffset + 4 * at))

  host.volume.writerOf(walName)(frame, start)
  host.noteFault('has an earlier frame in place of the last one of its commit')
}

/** Sometimes returns another member's run with a byte that has changed in this member's memory. */
export function maybeChangeEntry(host: Host, entry: Entry): Entry | undefined {
  const { trial, member } = host
  if (entry.type !== 'run' || entry.pages?.parts !== 0 || member.keepsDraft(entry)) return undefined
  if (!host.mayMeet('changed bytes') || !oneIn(trial, runsPerChange)) return undefined

  const bytes = Buffer.from(entry.pages.bytes)
  const position = choose(trial.random, pick(trial.random, [runHeaderBytes, bytes.length]))
  bytes.writeUInt8(bytes.readUInt8(position) ^ 2, position)

  host.noteFault(`has a changed byte in the run at index ${member.index + 1}, at ${position}`)
  return { ...entry, pages: { parts: 0, bytes } }
}

/** Changes any byte of the database, its WAL, its undo log, its staged parts, or the pages that a snapshot has put aside. */
export function changeAnyByte(host: Host): void {
  const { random, checks } = host.trial
  if (!host.mayMeet('changed bytes')) return

  const names = readdirSync(host.volume.path).filter((name) => !name.endsWith('-shm'))
  const shortLived = names.filter((name) => name.includes('-parts-') || name.endsWith('-aside'))
  const name = pick(random, (shortLived.length > 0 && !oneIn(host.trial, 3) ? shortLived : names).toSorted())
  const bytes = host.volume.read(name)
  if (bytes.length === 0) return

  // Headers are a tiny part of a file, but each of their bytes has a meaning of its own.
  const inHeader = choose(random, Math.min(bytes.length, pick(random, [32, 128])))
  const position = oneIn(host.trial, 2) ? inHeader : usedByteFrom(bytes, choose(random, bytes.length))

  changeByte(host, name, bytes, position)
  host.damage = 'byte'
  checks.count('bytes that changed in a file')
}

/** Changes one letter each of a few long values, in the database or its WAL. The member goes on writing. */
export function changeValue(host: Host): void {
  if (!host.mayMeet('changed bytes')) return

  // Most copies of a value are obsolete, so one letter often has no effect. But of several, any check finds one.
  for (let left = pick(host.trial.random, [1, 2, 6]); left > 0; left--) changeLetter(host)
}

/** Changes a letter in each long value of one file. The other file may still have intact copies of its pages. */
export function changeAllValues(host: Host): void {
  if (!host.mayMeet('changed bytes')) return

  const name = host.walBytes > 0 ? pick(host.trial.random, [databaseName, databaseName, walName]) : databaseName
  const bytes = host.volume.read(name)
  const write = host.volume.writerOf(name)

  for (const run of runsOfLetters) {
    for (let start = bytes.indexOf(run); start >= 0; start = bytes.indexOf(run, start + longValueBytes)) {
      write(Uint8Array.of(bytes.readUInt8(start) ^ 2), start + 32)
      host.damage = 'value'
    }
  }
  if (host.damage === 'value') host.noteFault(`has a changed letter in each long value of ${name}`)
}

function changeLetter(host: Host): void {
  const { random, checks } = host.trial
  const name = host.walBytes > 0 ? pick(random, [databaseName, walName, walName]) : databaseName
  const bytes = host.volume.read(name)

  // In the WAL, the current copies are near the end.
  const searchedBytes = name === walName ? Math.min(bytes.length, recentWalBytes) : bytes.length
  const searchStart = bytes.length - choose(random, searchedBytes + 1)
  const runStart = runsOfLetters.map((run) => bytes.indexOf(run, searchStart)).find((position) => position >= 0)
  if (runStart === undefined) return

  changeByte(host, name, bytes, runStart + 32)
  host.damage = 'value'
  checks.count('bytes that changed in a file')
}

/** Most pages are mostly empty, and no query would show a change there. */
function usedByteFrom(bytes: Buffer, start: number): number {
  const distance = bytes.subarray(start).findIndex((byte) => byte !== 0)
  return start + Math.max(distance, 0)
}

function changeByte(host: Host, name: string, bytes: Buffer, position: number): void {
  host.volume.writerOf(name)(Uint8Array.of(bytes.readUInt8(position) ^ 2), position)
  host.noteFault(`has a changed byte in ${name}, at ${position}`)
}
