import type { Index, Membership, NodeId, Term } from '../../core/index.ts'
import { entryAt, lastIndex, termAt } from './log.ts'
import type { Entry } from './messages.ts'
import type { RaftNode } from './watched-state.ts'

// What invariants.ts and membership-invariants.ts share.

/**
 * Describes a membership in a violation's message, such as "voters a b c, learners d". Empty lists are left out.
 * `autoLeave` means that a change of the voters will be completed without a further request.
 */
export function membershipText({ voters, outgoing, learners, learnersNext, joining, autoLeave }: Membership): string {
  const lists = Object.entries({ voters, outgoing, learners, learnersNext, joining })
  const parts = lists.filter(([, ids]) => ids.length > 0).map(([name, ids]) => `${name} ${ids.join(' ')}`)
  return `${parts.join(', ')}${autoLeave ? ', leaves by itself' : ''}`
}

/** Checks one entry, and returns a description of the violation or undefined. */
type EntryCheck = (index: Index, entry: Entry) => string | undefined

/**
 * Returns a function that is called with a node after each of its events. It calls `visit` for each entry that is new
 * in the node's log, and returns the first violation that `visit` finds.
 */
export function trackNewEntries(): (node: RaftNode, visit: EntryCheck) => string | undefined {
  /** The index and term of each node's last entry at the previous call. */
  const seen = new Map<NodeId, { last: Index; term: Term | undefined }>()
  return ({ id, state }, visit) => {
    const last = lastIndex(state)
    const term = termAt(state, last)

    // Most events leave the end of the log unchanged, and then there is nothing to visit.
    let seenEnd = seen.get(id)
    if (seenEnd?.last === last && seenEnd.term === term) return undefined

    // A node that is seen for the first time counts as having had an empty log.
    if (seenEnd === undefined) {
      seenEnd = { last: 0, term: undefined }
      seen.set(id, seenEnd)
    }

    // If the previous last entry is still there, only the entries after it are new. Otherwise the log was truncated at
    // an unknown point, so visit all of it. A snapshot has replaced the entries up to `compacted.index`, so neither
    // case starts earlier than the entry after that.
    const hasOldEnd = termAt(state, seenEnd.last) === seenEnd.term
    const first = hasOldEnd ? Math.max(seenEnd.last, state.compacted.index) + 1 : state.compacted.index + 1

    // Remember the current end for the next call. `seenEnd` is the very object in `seen`.
    seenEnd.last = last
    seenEnd.term = term

    for (let index = first; index <= last; index++) {
      const violation = visit(index, entryAt(state, index))
      if (violation !== undefined) return violation
    }
    return undefined
  }
}
