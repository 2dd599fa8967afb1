import { firstPlainLevel, reservedKinds, reservedVersion } from './earlier-encoding.ts'

// A snapshot normally begins with its _head_, the JSON with Synod's own counters. Once the _cluster level_ has risen
// above 0, the head has a format that builds of 0.1.0 cannot read. This file makes such a build stop safely.

/**
 * Returns a _barrier_: a fake head that precedes the real one from level 1 on, to protect the snapshot from builds of
 * 0.1.0. Such a build would discard a snapshot in an unknown format as damaged. The barrier looks to it like a valid
 * head with a version of the machine that it lacks, so it stops and keeps its files.
 */
function barrierWith(kind: string): string {
  const empty = { commands: 1, lastSession: 0, sessions: [], lastEffect: 0, effects: [] }
  return JSON.stringify({ v: 2, ...empty, digests: { next: 1, reports: [] }, clock: 0, version: reservedVersion, kind })
}

/** The barriers by level. Each level has a made-up kind of machine, which the earlier build prints in its error. */
const barriers = new Map([...reservedKinds].map(([level, kind]) => [level, barrierWith(kind)]))

/** Returns the barrier for a snapshot at this level. Level 0 has none, and all levels from 2 on share one. */
export function barrierAt(level: number): string | undefined {
  return barriers.get(Math.min(level, firstPlainLevel))
}

export function isBarrier(text: string): boolean {
  return [...barriers.values()].includes(text)
}
