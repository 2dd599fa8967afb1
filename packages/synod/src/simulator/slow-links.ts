import type { Milliseconds } from '../core/index.ts'

/**
 * Returns the longest round trip over which campaigns demand progress. Safety is checked on all links, but slower ones
 * are sped up to this limit before progress is checked.
 *
 * It is the supported limit: 300 ms with the default election timeout.
 */
export function roundTripWithProgress(electionTimeout: Milliseconds): Milliseconds {
  return 0.3 * electionTimeout
}
