import type { Link, LinkEnd } from '../calling/link.ts'

// A PBFT client trusts no single member, so it stays connected to all of them, and sends each its questions. This file
// has what the client remembers about one such connection: why it last failed, when to connect again, and how long the
// member may stay silent.

/** The state of the connection to one address. */
export interface Endpoint {
  /** The connection, or undefined between attempts to connect. */
  link: Link | undefined
  /** Whether the member has completed the handshake on `link`, which it does with a welcome message. */
  isWelcomed: boolean
  /** Why the latest connection or question has failed. */
  problem: LinkEnd | undefined
  /** How many connections have ended since the last valid answer. */
  endedConnections: number
  /** The earliest time for the next attempt to connect. */
  nextDialAt: number
}

/** A connection is closed if its member stays silent for this long. */
const baseSilenceMs = 2000
/** After repeated silence, the limit grows to at most this multiple of `baseSilenceMs`. */
const silenceFactorMax = 8

/** The pause before reconnecting starts at the minimum, and doubles with each ended connection up to the maximum. */
const reconnectPauseMinMs = 25
const reconnectPauseMaxMs = 2000

export function newEndpoint(): Endpoint {
  return { link: undefined, isWelcomed: false, problem: undefined, endedConnections: 0, nextDialAt: 0 }
}

/** A silent member may only be busy or far away. Each new attempt therefore waits longer, until the time suffices. */
export function toleratedSilenceMs({ problem, endedConnections }: Endpoint): number {
  if (problem?.kind !== 'silent') return baseSilenceMs
  return baseSilenceMs * Math.min(1 + endedConnections, silenceFactorMax)
}

/** Notes why the connection has ended, and sets the time of the next attempt. */
export function recordEndedConnection(endpoint: Endpoint, end: LinkEnd): void {
  const pauseMs = Math.min(reconnectPauseMaxMs, reconnectPauseMinMs * 2 ** endpoint.endedConnections)

  endpoint.problem = endpoint.isWelcomed ? withOldReleaseHint(end) : end
  endpoint.link = undefined
  endpoint.isWelcomed = false
  endpoint.endedConnections++
  endpoint.nextDialAt = performance.now() + pauseMs
}

/**
 * A member whose release has no signed answers completes the handshake, and then denies the client at the first
 * question. So a denial after the handshake gets a hint about that likely cause.
 */
function withOldReleaseHint(end: LinkEnd): LinkEnd {
  if (end.kind !== 'denied') return end
  return { kind: 'denied', reason: `its Synod release may be too old for a client with \`signing\`: ${end.reason}` }
}

/** Says what is wrong with an address. Returns undefined if the member is connected and reports no problem itself. */
export function problemText({ problem, isWelcomed, link }: Endpoint): string | undefined {
  if (problem !== undefined) return problem.reason
  return isWelcomed ? link?.status.problem : 'no response yet'
}
