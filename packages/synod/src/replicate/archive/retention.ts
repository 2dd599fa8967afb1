/**
 * Deletes the objects that no restore within `keep` needs. README.md says why that is safe.
 *
 * @module
 */
import type { Index } from '../../core/index.ts'
import { DamagedObject } from './envelope.ts'
import { latestKeyOf, type Listed, type ObjectName, type SnapshotName } from './layout.ts'
import { putGap } from './lineage-writer.ts'
import { collect, listObjects, readSnapshotState } from './reading.ts'
import type { ArchiveStore } from './stores/store.ts'

const concurrentDeletes = 8

export interface RetentionPass {
  readonly store: ArchiveStore
  readonly lineage: string
  readonly keepMs: number
  /** A time that a majority of the voters' clocks has reached. */
  readonly now: number
  /** Whether that majority is a single member, whose clock nobody has checked. */
  readonly isAlone: boolean
  /** The keys of the snapshots that were found damaged. The pass adds to them, and does not read them again. */
  readonly damaged: Set<string>
  readonly signal: AbortSignal
}

export async function deleteExpired(pass: RetentionPass): Promise<void> {
  const { store, lineage, signal } = pass
  const base = await findBase(pass)
  if (base === undefined) return

  try {
    await putGap(store, lineage, 0, base.index, signal)
  } finally {
    // A full store refuses the gap, and needs the deletes most. With snapshots first, no reader misses a segment.
    await deleteThrough(pass, 'snapshot', base.index - 1)
    await deleteThrough(pass, 'segment', base.index - 1)
  }
  await deleteThrough(pass, 'gap', base.index - 1)
}

/** Returns the newest intact snapshot that is at least `keep` old, unless nothing before it is left to delete. */
async function findBase(pass: RetentionPass): Promise<Listed<SnapshotName> | undefined> {
  const { store, lineage, signal } = pass
  const cutoff = (await trustedNow(pass)) - pass.keepMs

  // A clock that was behind makes a snapshot look older than it is, so the store's time counts too.
  const expired: Listed<SnapshotName>[] = []
  for await (const snapshot of listObjects(store, lineage, 'snapshot', { signal })) {
    if (Math.max(snapshot.time, snapshot.modifiedAt ?? 0) > cutoff) break
    expired.push(snapshot)
  }

  for (const candidate of expired.toReversed()) {
    const hasOlderSnapshot = expired.some(({ index }) => index < candidate.index)
    if (!hasOlderSnapshot && !(await hasSegmentThrough(pass, candidate.index - 1))) return undefined
    if (await isIntact(pass, candidate.key)) return candidate
  }
  return undefined
}

/** For a single member, the store's clock is the second opinion. It shows in the object that was written last. */
async function trustedNow({ store, lineage, now, isAlone, signal }: RetentionPass): Promise<number> {
  if (!isAlone) return now

  const [latest] = await collect(store.list(latestKeyOf(lineage), { signal }))
  return latest === undefined ? 0 : Math.min(now, latest.modifiedAt ?? now)
}

async function hasSegmentThrough({ store, lineage, signal }: RetentionPass, through: Index): Promise<boolean> {
  for await (const oldest of listObjects(store, lineage, 'segment', { signal })) return oldest.index <= through
  return false
}

async function isIntact({ store, damaged, signal }: RetentionPass, key: string): Promise<boolean> {
  if (damaged.has(key)) return false

  try {
    const chunks = readSnapshotState(store, key, { signal })[Symbol.asyncIterator]()
    while ((await chunks.next()).done !== true) signal.throwIfAborted()
    return true
  } catch (error) {
    if (!(error instanceof DamagedObject)) throw error
    damaged.add(key)
    return false
  }
}

async function deleteThrough(pass: RetentionPass, type: ObjectName['type'], through: Index): Promise<void> {
  const { store, lineage, signal } = pass
  const keys: string[] = []
  const deleteKeys = async (): Promise<unknown> =>
    Promise.all(keys.splice(0).map(async (key) => store.delete(key, { signal })))

  for await (const { index, key } of listObjects(store, lineage, type, { signal })) {
    if (index > through) break
    keys.push(key)
    if (keys.length === concurrentDeletes) await deleteKeys()
  }
  await deleteKeys()
}
