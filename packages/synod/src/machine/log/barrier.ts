import { firstPlainLevel, reservedKinds, reservedVersion } from './earlier-encoding.ts'

// Keeps release 0.1.0 from discarding a snapshot that a newer release has written.
//
// A snapshot normally begins with its head. From cluster level 1 on, the head has a format that 0.1.0 cannot read, so
// that release would discard the snapshot as damaged.
//
// Such a snapshot therefore begins with a _barrier_: a fake head in the old format, followed by the real one. The
// barrier names `reservedVersion`, a version that no user's state machine has. When 0.1.0 reads a valid head with a
// version that its machine lacks, it stops and keeps its files.

/** Returns a barrier. `kind` goes where a real head names the kind of state machine, such as `sqlite`. */
function barrierWith(kind: string): string {
  // Apart from `version` and `kind`, the fields only serve to make the head valid in the old format.
  const empty = { commands: 1, lastSession: 0, sessions: [], lastEffect: 0, effects: [] }
  return JSON.stringify({ v: 2, ...empty, digests: { next: 1, reports: [] }, clock: 0, version: reservedVersion, kind })
}

/**
 * The barriers for levels 1 and 2. Each has a made-up kind of machine, such as "newer Synod release's", which 0.1.0
 * prints in its error.
 */
const barriers = new Map([...reservedKinds].map(([level, kind]) => [level, barrierWith(kind)]))

/** Returns the barrier for a snapshot at this level. Level 0 has none. `firstPlainLevel` (2) and up share one. */
export function barrierAt(level: number): string | undefined {
  return barriers.get(Math.min(level, firstPlainLevel))
}

export function isBarrier(text: string): boolean {
  return [...barriers.values()].includes(text)
}
