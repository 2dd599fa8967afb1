/**
 * A disk that changes a byte, without an error.
 *
 * @module
 */
import { readdirSync } from 'node:fs'
import { choose } from '../../core/index.ts'
import { pick, within } from '../../simulator/index.ts'
import { databaseName } from '../../sqlite/database-name.ts'
import type { Host } from './host.ts'
import type { Entry } from './storage-driver.ts'
import { oneIn } from './trial.ts'

const walName = `${databaseName}-wal`
const commitsPerChange = 40
const runsPerChange = 100
const recentWalBytes = 64 * 1024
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
  const position = usedByteFrom(bytes, within(trial.random, start, bytes.length - 1))
  changeByte(host, walName, bytes, position)

  host.damage = 'byte'
  trial.checks.count('bytes that changed in a commit before it was proposed')
}

/** Sometimes returns another member's run with a byte that has changed in this member's memory. */
export function maybeChangeEntry(host: Host, entry: Entry): Entry | undefined {
  const { trial, member } = host
  if (entry.type !== 'run' || entry.pages?.parts !== 0 || member.keepsDraft(entry)) return undefined
  if (!host.mayMeet('changed bytes') || !oneIn(trial, runsPerChange)) return undefined

  const bytes = Buffer.from(entry.pages.bytes)
  const position = choose(trial.random, bytes.length)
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
  host.volume.writeByte(name, position, bytes.readUInt8(position) ^ 2)
  host.noteFault(`has a changed byte in ${name}, at ${position}`)
}
