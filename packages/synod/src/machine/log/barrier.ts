import { firstPlainLevel, reservedKinds, reservedVersion } from './earlier-encoding.ts'

// From cluster level 1 on, a snapshot begins with a _barrier_: a fake head in the format of level 0, followed by the real
// one. It made release 0.1.0 stop, instead of discarding the snapshot as damaged.
//
// It is still written because release 0.5.0 writes it, and under PBFT all members must write the same bytes.

/** Returns a barrier. `kind` goes where a real head names the kind of state machine, such as `sqlite`. */
function barrierWith(kind: string): string {
  // Apart from `version` and `kind`, the fields only serve to make the head valid in the old format.
  const empty = { commands: 1, lastSession: 0, sessions: [], lastEffect: 0, effects: [] }
  return JSON.stringify({ v: 2, ...empty, digests: { next: 1, reports: [] }, clock: 0, version: reservedVersion, kind })
}

/** The barriers for levels 1 and 2. Each has a made-up kind of machine. */
const barriers = new Map([...reservedKinds].map(([level, kind]) => [level, barrierWith(kind)]))

/** Returns the barrier for a snapshot at this level. Level 0 has none. `firstPlainLevel` (2) and up share one. */
export function barrierAt(level: number): string | undefined {
  return barriers.get(Math.min(level, firstPlainLevel))
}

export function isBarrier(text: string): boolean {
  return [...barriers.values()].includes(text)
}
