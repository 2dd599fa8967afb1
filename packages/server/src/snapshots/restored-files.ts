import { randomBytes } from 'node:crypto'
import { engines } from 'synod/internal/assembly'
import type { EngineName } from 'synod/internal/assembly/names'
import type { Digest, Disk, DiskError, Membership } from 'synod/internal/core'
import { defaultMemberOptions, restoredSnapshot, StateDigest, writeRestored } from 'synod/internal/member'
import { nativeChecksum, nativeDigest } from 'synod/internal/runtime'
import type { ReplicatedStore } from 'synod/internal/store'

// The contents of a data directory that is created from a backup, or from another cluster's data.

/** Describes the data directory to create: whose it is, and the state that it starts with. */
export interface RestoredDirectory {
  readonly directory: string
  readonly engine: EngineName
  /** The cluster's ID. */
  readonly cluster: string
  /** This member's ID. */
  readonly self: string
  readonly membership: Membership
  /** The restored store. */
  readonly state: Pick<ReplicatedStore, 'snapshot'>
}

/**
 * Writes the files that a member needs to start: its identity, a snapshot of the state, and a journal (the log on disk)
 * that begins after the snapshot. Calls `done` when it has finished.
 */
export function writeRestoredFiles(
  { engine, cluster, self, membership, state }: RestoredDirectory,
  disk: Disk,
  done: (error: DiskError | undefined) => void,
): void {
  const { codec, restored: journalBeginningOf } = engines[engine]
  // The restored state counts as a snapshot at log index 1. Each consensus engine defines the journal's first record,
  // which refers to that snapshot. Only some engines need the state's digest for that, so it is computed on demand.
  const beginning = journalBeginningOf(restoredSnapshot(membership), () => digestOf(state))

  // Peers recognize a data directory by its random disk ID, and so notice if a member has lost its disk.
  const identity = { cluster, self, diskId: randomBytes(16).toString('hex'), protocol: codec.protocol }
  const journal = { codec, segmentBytes: defaultMemberOptions.segmentBytes, random: Math.random }
  writeRestored({ ...beginning, ...journal, disk, checksum: nativeChecksum, identity, state: state.snapshot() }, done)
}

/** The digest of the state's snapshot. */
export function digestOf(state: RestoredDirectory['state']): Digest {
  const digest = new StateDigest({ digest: nativeDigest })
  const source = state.snapshot()
  for (let piece = source.next(); piece !== undefined; piece = source.next()) digest.add(piece)
  source.close()
  return digest.finish()
}
