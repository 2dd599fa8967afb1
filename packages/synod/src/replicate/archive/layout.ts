/**
 * The keys of an archive's objects. A key says which part of the history its object holds, so a listing is enough to
 * plan a restore. objects.ts has the contents, and README.md the reasons.
 *
 * @module
 */
import { createHash } from 'node:crypto'
import type { Index } from '../../core/index.ts'
import type { StoredObject } from './stores/store.ts'

/** A place in a lineage's history. */
export interface Position {
  readonly index: Index
  /** A time at which the cluster had the state after `index`, in milliseconds since 1970. */
  readonly time: number
  /** Tells this history from any other with the same index: `linkOf` the last entry at or before `index`. */
  readonly link: string
}

/** The whole state at a position. */
export interface SnapshotName extends Position {
  readonly type: 'snapshot'
}

/** The log entries after the index `after`, up to and including the position. Segments may overlap. */
export interface SegmentName extends Position {
  readonly type: 'segment'
  readonly after: Index
  /** Whether it has an entry that only the user's code can apply, such as a migration. A snapshot follows it. */
  readonly needsCode: boolean
}

/** Says that the log after `after`, up to and including `index`, may be absent: it was skipped, or has expired. */
export interface GapName {
  readonly type: 'gap'
  readonly after: Index
  readonly index: Index
}

export type ObjectName = SnapshotName | SegmentName | GapName

/** An object that a listing has shown. */
export type Listed<Name extends ObjectName> = Name & StoredObject

const folders = { snapshot: 'snapshots', segment: 'log', gap: 'gaps' } as const
/** Indexes are padded to the length of the largest safe integer, so that keys sort by index. */
const indexDigits = 16
const linkDigits = 16

const snapshotPattern = /^snapshots\/(\d{16})-(\d{1,16})-([\da-f]{16})$/
const segmentPattern = /^log\/\d{8}\/\d{4}\/(\d{16})-(\d{1,16})-([\da-f]{16})-(\d{1,16})(-code)?$/
const gapPattern = /^gaps\/(\d{16})-(\d{1,16})$/
const lineagePattern = /^\d{8}T\d{6}Z-[\da-f]{12}$/

/** Returns a name such as `20270102T053600Z-3f9a0c1b22de`. `seed` must be unpredictable. */
export function newLineageName(time: number, seed: string): string {
  const latestTime = Date.UTC(9999, 0)
  const date = new Date(Math.min(time, latestTime)).toISOString().replaceAll(/[-:]|\.\d+/g, '')
  const random = createHash('sha256').update(seed).digest('hex').slice(0, 12)
  return `${date}-${random}`
}

export function isLineageName(name: string): boolean {
  return lineagePattern.test(name)
}

/** Every entry begins with a random seed, so its hash identifies the history that it belongs to. */
export function linkOf(entry: Uint8Array): string {
  return createHash('sha256').update(entry).digest('hex').slice(0, linkDigits)
}

/** The prefix of the lineage's keys of this type. */
export function folderOf(lineage: string, type: ObjectName['type']): string {
  return `${lineage}/${folders[type]}/`
}

/** A text that sorts directly before the keys with this index. */
export function startOfIndex(lineage: string, type: ObjectName['type'], index: Index): string {
  const digits = String(index).padStart(indexDigits, '0')

  // A month has over a million segments. In one directory, listing them would block the leader for seconds.
  const subfolders = type === 'segment' ? `${digits.slice(0, 8)}/${digits.slice(8, 12)}/` : ''
  return folderOf(lineage, type) + subfolders + digits
}

export function keyOf(lineage: string, name: ObjectName): string {
  const start = startOfIndex(lineage, name.type, name.index)
  switch (name.type) {
    case 'snapshot':
      return `${start}-${name.time}-${name.link}`
    case 'segment':
      return `${start}-${name.time}-${name.link}-${name.after}${name.needsCode ? '-code' : ''}`
    case 'gap':
      return `${start}-${name.after}`
  }
}

/** The key of the object that says how far the lineage is known to reach. Each upload replaces it. */
export function latestKeyOf(lineage: string): string {
  return `${lineage}/latest`
}

/** The opposite of `keyOf`. Returns undefined for any other key. */
export function parseKey(lineage: string, key: string): ObjectName | undefined {
  if (!key.startsWith(`${lineage}/`)) return undefined
  const path = key.slice(lineage.length + 1)

  const snapshot = snapshotPattern.exec(path)
  if (snapshot !== null) return { type: 'snapshot', ...positionIn(snapshot) }

  const segment = segmentPattern.exec(path)
  if (segment !== null)
    return { type: 'segment', ...positionIn(segment), after: Number(segment[4]), needsCode: segment[5] !== undefined }

  const gap = gapPattern.exec(path)
  return gap === null ? undefined : { type: 'gap', index: Number(gap[1]), after: Number(gap[2]) }
}

function positionIn([, index, time, link = '']: RegExpExecArray): Position {
  return { index: Number(index), time: Number(time), link }
}
