import { isJoint, majority } from 'synod/internal/core'
import type { MultiPaxosNode } from 'synod/internal/protocols/multi-paxos'
import type { Cell, Tally } from '../../recording/lens.ts'
import type { LogLook } from '../parts/log-look.ts'
import { ballotText, valueText } from './labels.ts'

// Turns a Multi-Paxos member's state into its _look_: what the playground's picture of logs draws for that member.

/** A member's visible state. It inherits `cells`, the last slots of its log, and `firstCell`, the number before them. */
export interface MultiPaxosLook extends LogLook {
  /**
   * The member's role in the protocol, whereas a look's `role` is only a drawing style. A canvasser asks whether it
   * could win before it prepares a ballot, as in Pre-Vote.
   */
  readonly protocolRole: MultiPaxosNode['state']['role']
}

/** The name of each of the protocol's roles on the page. */
const roleNames = { leader: 'leader', candidate: 'phase 1', canvasser: 'pre-vote', follower: 'follower' } as const
/** The style in which each role is drawn. */
const roleStyles = { leader: 'leads', candidate: 'asks', canvasser: 'asks', follower: 'follows' } as const

/** Only the end of a long log is shown. */
const cellsMax = 12

export function lookOf({ state }: MultiPaxosNode): MultiPaxosLook {
  // The slots up to `compacted` were replaced by a snapshot, and `log` holds those after it. All slots up to `decided`
  // are known to be chosen.
  const { role, promised, log, compacted, decided } = state

  // The picture draws the end of the log, with one cell for each slot. `firstCell` counts the slots before that.
  const firstCell = compacted + Math.max(0, log.length - cellsMax)
  const slotOf = (cellIndex: number): number => firstCell + cellIndex + 1
  const cells = log.slice(-cellsMax).map((accepted, i): Cell | undefined => {
    if (accepted === undefined) return undefined

    const { ballot, value } = accepted
    const slot = slotOf(i)
    return { text: valueText({ slot, value }), note: String(ballot.round), isFirm: slot <= decided }
  })

  // Round 0 means that the member has promised nothing yet.
  const hasPromised = promised.round !== 0
  const promisedBallot = hasPromised ? ballotText(promised) : ''

  // A lesson can outline the members that share a fact, to show a quorum. These have the form `stores SLOT ROUND`, with
  // the round from the cell's note.
  const storeFacts = cells.flatMap((cell, i) => (cell === undefined ? [] : `stores ${slotOf(i)} ${cell.note}`))

  return {
    role: roleStyles[role],
    words: roleNames[role],
    number: hasPromised ? `ballot ${promisedBallot}` : '',
    cells,
    firstCell,
    protocolRole: role,
    voters: state.memberships.at(-1)?.membership.voters ?? [],
    fields: { 'promised ballot': promisedBallot, 'chosen up to slot': decided },
    // The picture of logs uses Raft's terms. Multi-Paxos has nothing to show as nextIndex.
    commitIndex: decided,
    compacted,
    nextIndex: {},
    detail: hasPromised ? `promised ${promisedBallot}` : '',
    facts: [`promised ${promisedBallot}`, ...storeFacts],
    tally: tallyOf(state),
  }
}

/**
 * The promises that a candidate has collected. Undefined for any other role, and while the membership is joint: that
 * needs two majorities, which one number cannot express.
 */
function tallyOf({ role, promises, activeMembership: { membership } }: MultiPaxosNode['state']): Tally | undefined {
  if (role !== 'candidate' || isJoint(membership)) return undefined
  const { voters } = membership
  return {
    of: 'promises',
    // A long promise arrives in several parts, and counts only once it is complete.
    from: voters.filter((id) => promises[id]?.complete === true),
    needed: majority(voters.length),
  }
}
