import { majority, type NodeId } from 'synod/internal/core'
import type { ChandraTouegState } from 'synod/internal/protocols/chandra-toueg'
import type { ParticipantNode } from 'synod/internal/simulator'
import type { Look, Tally } from '../../recording/lens.ts'
import { valueText } from '../parts/json-text.ts'
import { cell } from '../parts/single-decision.ts'
import type { SuspectingLook } from '../parts/suspicions.ts'

// Turns the state of a member of Chandra and Toueg's rotating coordinator protocol into its _look_: what the
// playground's picture draws for that member.
//
// The members take turns as the coordinator of a round. Each member sends its _estimate_, the value that it currently
// favors, to the coordinator, which proposes one of them. A member then adopts and acknowledges that proposal, unless
// its failure detector _suspects_ the coordinator of having crashed.

/** A member's visible state. */
export interface ChandraTouegLook extends SuspectingLook {
  readonly round: number
  /** The value that the member proposes as the coordinator of this round. Otherwise empty. */
  readonly proposal: string
  /** Empty until the member has decided. */
  readonly decided: string
}

/** `state` is what the member has in memory, and `durable` is what it has on disk. */
export function lookOf(
  { state, durable }: ParticipantNode<ChandraTouegState>,
  members: readonly NodeId[],
): ChandraTouegLook {
  // `timestamp` is the round in which the member adopted its estimate, or 0 if the estimate is its own input.
  const { round, timestamp } = state
  const { suspected } = state.detection.output

  // `valueText` returns '' for a value that the member does not have.
  const estimate = valueText(state.estimate)
  const proposal = valueText(state.proposal)
  const decided = valueText(state.decided)

  const isActive = round > 0 && state.decided === undefined
  const isEstimateOnDisk = durable.estimate?.checksum === state.estimate?.checksum
  const isDecisionOnDisk = durable.decided !== undefined
  const coordinator = members[round % members.length]

  return {
    ...statusOf(state, proposal),
    // The short text beside the status.
    number: isActive && proposal === '' ? `round ${round}` : '',

    // The member's row in the table, from its first column on. `cell` takes a text, whether to draw it as final
    // (`isFirm`), and a small note.
    cells: [
      cell(estimate, isEstimateOnDisk, timestamp === 0 ? '' : String(timestamp)),
      cell(suspected.join(', '), /* isFirm */ false),
      cell(decided, isDecisionOnDisk),
    ],
    firstCell: 0,

    // What the student sees when inspecting the member, under the paper's names.
    fields: { round, estimate, ts: timestamp, suspected: suspected.join(', ') },

    // The rows that the picture draws below the member's suspicions.
    consensus: {
      round: cell(round === 0 ? '' : String(round), /* isFirm */ false, `led by ${coordinator}`),
      estimate: cell(estimate, /* isFirm */ false, timestamp === 0 ? '' : `round ${timestamp}`),
      decided: cell(decided, /* isFirm */ true),
    },

    // A lesson can outline the members that share one of these facts.
    facts: [`adopted ${timestamp}`, `round ${round}`],
    // The responses that a coordinator has counted toward a majority.
    tally: isActive ? tallyOf(state, members) : undefined,
    // The member is drawn in the color of this value.
    value: valueText(state.decided ?? state.proposal),
    // What the member tells its client.
    tells: decided,

    // The playground's narration compares these fields with the previous look, to work out what has happened.
    round,
    suspected,
    proposal: isActive ? proposal : '',
    decided,
  }
}

/**
 * The status of a member. Its `role` only selects one of the drawing styles that all protocols share. `proposal` is
 * empty unless the member coordinates this round and has proposed a value.
 */
function statusOf({ round, decided }: ChandraTouegState, proposal: string): Pick<Look, 'role' | 'words'> {
  if (decided !== undefined) return { role: 'follows', words: `decided ${valueText(decided)}` }
  if (round === 0) return { role: 'follows', words: 'undecided' }
  if (proposal === '') return { role: 'asks', words: 'waits' }
  return { role: 'leads', words: `proposes ${proposal}` }
}

/** A coordinator collects estimates, and then acknowledgments. Undefined for a member that collects neither. */
function tallyOf({ estimates, proposal, answers }: ChandraTouegState, members: readonly NodeId[]): Tally | undefined {
  const needed = majority(members.length)
  if (proposal !== undefined) return { of: 'acks', from: members.filter((id) => answers[id] === true), needed }

  const from = members.filter((id) => id in estimates)
  return from.length === 0 ? undefined : { of: 'estimates', from, needed }
}
