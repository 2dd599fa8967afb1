import type { Milliseconds } from '../core/index.ts'

/**
 * Returns the longest round trip over which campaigns demand progress. Safety is checked on all links, but slower ones
 * are sped up to this limit before progress is checked.
 *
 * It is just below the default heartbeat interval, because of two known limitations. A Raft follower that is further
 * away may never catch up, and linearizable reads fail at a follower from a round trip of 150 ms.
 */
export function roundTripWithProgress(electionTimeout: Milliseconds): Milliseconds {
  return 0.08 * electionTimeout
}
