import type { Milliseconds } from '../core/index.ts'

/**
 * Returns the longest round trip with which a simulated cluster must make progress. It is the limit that Synod
 * supports: 300 ms with the default election timeout. Safety is checked on slower links too, but those are sped up to
 * this limit before progress is checked.
 */
export function roundTripWithProgress(electionTimeout: Milliseconds): Milliseconds {
  return 0.3 * electionTimeout
}
