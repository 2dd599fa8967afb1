import type { NodeId } from '../../../core/index.ts'
import { configurationOf, isJoining } from '../../../protocols/pbft/configuration.ts'
import {
  decidedOf,
  nullRequest,
  type Commit,
  type NewView,
  type PbftState,
  type SingleMessage,
} from '../../../protocols/pbft/index.ts'
import { requestOf } from '../../../protocols/pbft/requests.ts'
import type { Flaw } from './evidence.ts'
import type { Replica } from './replica.ts'

// A replica that rejects too much is safe, and retransmission or another view change usually makes up for it. Such a
// bug stops a cluster only under a lasting attack, so these checks look for its cause.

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
