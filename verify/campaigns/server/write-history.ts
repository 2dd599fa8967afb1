import { Compacted } from '@synod/client'
import type { Change, Client } from '@synod/client'
import { nativeChecksum } from 'synod/internal/runtime'
import { violation } from './trial.ts'
import type { Trial } from './trial.ts'

// A `Trial` is one run of the campaign `server`. At its end, the store's history of the keys under `kv/` must match
// what the clients were told. They have listed their acknowledged writes in `trial.writes`, and the values of their
// rejected ones in `trial.rejectedValues`.
//
// `trial.markInForce` asserts nothing. It only records that the run has put a guarantee to the test.

/** A put or a deletion, in the form in which the simulation records it. */
export interface Write {
  readonly revision: number
  readonly key: string
  /** The checksum of the value, or undefined for a deletion. */
  readonly checksum: number | undefined
}

function checksumOf(value: string): number {
  return nativeChecksum(Buffer.from(value))
}

export function writeOf({ type, modRevision, key, value }: Change): Write {
  return { revision: modRevision, key, checksum: type === 'put' ? checksumOf(value) : undefined }
}

/** All writes under `kv/` that the store has ever applied. */
export async function readHistory(trial: Trial): Promise<readonly Write[]> {
  await using client = trial.connect()
  // A watch never ends by itself. This write marks the point at which the history is complete.
  const endMarker = await client.put('kv/end', '')
  const compactedRevision = await findCompactedRevision(trial, client)
  const firstKept = compactedRevision + 1

  // The history has two parts. The revisions up to the compaction come from `site.history`, the simulation's own record
  // of what the members have applied. The later ones come from the store, through a watch.
  const history: Write[] = []
  for (let revision = 1; revision < firstKept; revision++) {
    for (const { key, checksum } of trial.world.site.history.changesAt(revision))
      if (key.startsWith('kv/')) history.push({ revision, key, checksum })
  }

  for await (const { changes, revision } of client.watch({ prefix: 'kv/' }, { from: firstKept })) {
    history.push(...changes.map(writeOf))
    if (revision >= endMarker.revision) break
  }
  return history
}

/**
 * The revision of the last compaction, or 0 if there was none. To learn it, this starts a watch from revision 1. After
 * a compaction, that fails with `Compacted`, which has the revision as `oldest`.
 */
async function findCompactedRevision(trial: Trial, client: Client): Promise<number> {
  const watch = client.watch({ prefix: 'kv/' }, { from: 1 })
  try {
    await watch.next()
    await watch.return()
    return 0
  } catch (error) {
    // Only a run with a `compaction` fault may be compacted. In any other, the error is a bug, and is passed on.
    if (error instanceof Compacted && trial.mayBeCompacted) return error.oldest
    throw error
  }
}

/** Every write has a value of its own, so a value's checksum identifies the write. */
export function checkRejectedWritesAreAbsent(trial: Trial, history: readonly Write[]): void {
  for (const value of trial.rejectedValues) {
    trial.markInForce('a rejected write is never applied')
    const rejectedChecksum = checksumOf(value)
    const applied = history.find(({ checksum }) => checksum === rejectedChecksum)
    if (applied !== undefined) throw violation('a rejected write is never applied', `${applied.key} = ${value}`)
  }
}

export function checkAcknowledgedWritesArePresent(trial: Trial, history: readonly Write[]): void {
  if (trial.writes.length > 0) trial.markInForce('an acknowledged write is never lost')

  const revisions = new Set(history.map(({ revision }) => revision))
  const lost = trial.writes.find(({ revision }) => !revisions.has(revision))
  if (lost !== undefined) throw violation('an acknowledged write is never lost', `revision ${lost.revision}`)
}
