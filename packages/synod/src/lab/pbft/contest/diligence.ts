import type { Milliseconds, NodeId } from '../../../core/index.ts'
import { configurationOf, isJoining } from '../../../protocols/pbft/configuration.ts'
import {
  decidedOf,
  digestOf,
  nullRequest,
  type Commit,
  type NewView,
  type PbftState,
  type Request,
  type SingleMessage,
} from '../../../protocols/pbft/index.ts'
import { requestBytesMax } from '../../../protocols/pbft/request-bytes.ts'
import { requestOf } from '../../../protocols/pbft/requests.ts'
import { contestDigests } from '../forgery/payloads.ts'
import type { DecidedHistory } from './decided-history.ts'
import type { Flaw } from './evidence.ts'
import type { Replica } from './replica.ts'

// A replica that rejects too much is safe, and retransmission or another view change usually makes up for it. Such a
// bug stops a cluster only under a lasting attack, so these checks look for its cause.

/** For how many status intervals a member has only one request in flight after a skipped one. */
const pauseIntervals = 100

/** Checks that a replica has made use of a genuine message, which it has just received from a voter. */
export function flawInIgnoring({ id, state }: Replica, from: NodeId, message: SingleMessage, window: number): Flaw {
  if (isJoining(state) || !state.replicas.includes(from)) return undefined
  if ('view' in message && configurationOf(message.view) !== state.configuration) return undefined

  if (message.type === 'newView') {
    const hasEntered = state.view > message.view || state.newView?.view === message.view
    return hasEntered ? undefined : 'it does not enter that view'
  }
  if (message.type === 'commit' && state.replicas.includes(id)) return flawInCounting(state, from, message, window)
  return undefined
}

/** A commit for an undecided number in the window counts in any view, and also during a view change or a repair. */
function flawInCounting(state: PbftState, from: NodeId, { view, sequence }: Commit, window: number): Flaw {
  const lowest = Math.max(state.stable.sequence, decidedOf(state)) + 1
  const highest = Math.min(state.stable.sequence + window, state.next?.at ?? Infinity)
  if (sequence < lowest || sequence > highest) return undefined

  const { committed, commits } = state.slots[sequence] ?? {}
  const isCounted = committed !== undefined || (commits?.[from]?.view ?? -1) >= view
  return isCounted ? undefined : 'it does not count that commit'
}

/** Checks that a replica has kept a request that it has just received, if its next decision is waiting for that. */
export function flawInDroppingRequest(
  { state }: Replica,
  from: NodeId,
  { command, content }: Request,
  history: DecidedHistory,
  isForged: boolean,
): Flaw {
  // A lagging replica may not know the request's member, or that it was removed.
  const sequence = history.decisions.length + 1
  const isCaughtUp = decidedOf(state) + 1 === sequence && history.configurationOf(state.view) === history.current
  if (!isCaughtUp || !state.missing.includes(sequence) || !state.replicas.includes(from)) return undefined

  // A former member's request needs no signature.
  const isValid = history.removed.has(command.origin) || (!isForged && command.origin === from)
  if (!isValid || command.bytes.length > requestBytesMax) return undefined

  const digest = digestOf(contestDigests, command, content)
  const { proposed, committed } = state.slots[sequence] ?? {}
  const isNeeded = proposed?.digest === digest || committed?.digest === digest
  return isNeeded && requestOf(state, sequence, digest) === undefined
    ? `it still lacks that for ${sequence}`
    : undefined
}

/**
 * Checks a view that its primary begins without having waited for further view-change messages. A faulty replica could
 * stall every such view, by reporting a request that all honest ones have lost.
 */
export function flawInEarlyView(state: PbftState, { prePrepares }: NewView): Flaw {
  const lacking = prePrepares.find(
    ({ sequence, digest }) =>
      digest !== nullRequest && sequence > decidedOf(state) && requestOf(state, sequence, digest) === undefined,
  )
  return lacking && `it does not have the request for ${lacking.sequence}`
}

/**
 * Checks a request that a member has just pipelined. Backups do not notice a skipped request while later ones are
 * executed, so a faulty primary could skip the same operation forever.
 */
export function flawInPipelining({ skippedAt }: Replica, now: Milliseconds, statusInterval: Milliseconds): Flaw {
  const isPaused = skippedAt !== undefined && now < skippedAt + pauseIntervals * statusInterval
  return isPaused ? `one of its requests was skipped ${now - skippedAt} ms ago` : undefined
}
