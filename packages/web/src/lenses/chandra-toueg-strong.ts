// Shows one protocol in the playground: Chandra and Toueg's consensus with a strong failure detector, which their paper
// calls S. For n rounds, the members tell each other the proposed values that they know. Then they all decide the same
// one.
//
// The playground knows a protocol only through its _lens_. The lens turns a member's state into a _look_, which is what
// the page draws for that member. It also labels the messages, and narrates what happens.

import { crc32, openFrame, type NodeId } from 'synod/internal/core'
import { strongCodec, type StrongMessage, type StrongState, type Values } from 'synod/internal/protocols/chandra-toueg'
import type { ParticipantNode } from 'synod/internal/simulator'
import { strongConsensusSubject } from 'synod/internal/lab/chandra-toueg'
import type { Cell, Lens } from '../recording/lens.ts'
import type { Meaning } from '../recording/message.ts'
import { phrase } from '../recording/phrase.ts'
import { recorder, type Record as RecordRun } from '../recording/recorder.ts'
import { inputText, valueText } from './parts/json-text.ts'
import { askColor, cell, decision } from './parts/single-decision.ts'
import { suspicions, type SuspectingLook } from './parts/suspicions.ts'

interface StrongLook extends SuspectingLook {
  /** The value that the member has decided, or '' if it has not decided yet. */
  readonly decided: string
}

const whyDecided = phrase`After n rounds all surviving members know the same values, and decide the first one (figure 5).`

const strongLens: Lens<ParticipantNode<StrongState>, StrongLook> = {
  title: 'Chandra-Toueg over S',
  // Use the drawing that shows which members suspect each other.
  picture: 'detectors',
  // Each row is a member. It has a cell for the proposal of every member, which is filled once that proposal is known.
  table: {
    title: 'The values that each knows',
    columns: 'members',
    // The legend for final cells, for tentative cells, and for the cells' notes. This table has only final cells.
    firm: 'proposed by that member',
    open: '',
    note: '',
  },
  // The headline that is shown until something happens.
  beginning: {
    phrase: phrase`Nothing is proposed yet`,
    why: phrase`The failure detector is never wrong here, so all members but one may crash.`,
    tone: 'calm',
  },
  look: ({ state }, members) => lookOf(state, members),
  // Decodes a message from the bytes that were sent, and labels it.
  read: (frame) => labelOf(strongCodec.readMessage(openFrame(frame, crc32))),
  // Compares a member's new look with its previous one, and reports changed suspicions and a new decision.
  narrate: (id, look, previousLook, context) => [
    ...suspicions(id, look.suspected, previousLook?.suspected ?? []),
    ...decision(id, look, previousLook, context, whyDecided),
  ],
  // Puts a client's request into words.
  describe: inputText,
  // When the user makes a request, it proposes a color as the value.
  write: askColor,
}

/** Simulates a run of the protocol, and records it through the lens for playback. */
export const record: RecordRun = recorder(strongConsensusSubject, strongLens)

function lookOf({ round, known, decided, detection }: StrongState, members: readonly NodeId[]): StrongLook {
  const isCollecting = round > 0 && decided === undefined
  const undecidedCaption = isCollecting ? 'collects' : 'undecided'
  const decidedText = valueText(decided)
  // One text for each member's proposal. The text is '' if this member does not know the proposal.
  const proposalTexts = members.map((id) => valueText(known[id]))

  return {
    // `role` selects the style in which the member is drawn. `words` and `number` are its two captions.
    role: isCollecting ? 'asks' : 'follows',
    words: decided === undefined ? undecidedCaption : `decided ${decidedText}`,
    number: isCollecting ? `round ${round}` : '',
    // The member's row in the table, which starts in the first column.
    cells: proposalTexts.map(finalCell),
    firstCell: 0,
    // The protocol's state, which the drawing lists beside the failure detector's suspicions.
    consensus: {
      round: tentativeCell(round === 0 ? '' : String(round)),
      knows: tentativeCell(proposalTexts.filter((text) => text !== '').join(', ')),
      decided: finalCell(decidedText),
    },
    suspected: detection.output.suspected,
    decided: decidedText,
  }
}

/** A cell whose value will not change. An empty text leaves the cell blank. */
function finalCell(text: string): Cell | undefined {
  return cell(text, true)
}

/** A cell whose value may still change. An empty text leaves the cell blank. */
function tentativeCell(text: string): Cell | undefined {
  return cell(text, false)
}

function labelOf(message: StrongMessage): Meaning {
  // The failure detector's messages are drawn as heartbeats.
  if (message.type === 'detector') return { kind: 'beat', text: message.message.type }

  // All other messages carry values. With `isOnce`, a retransmission is drawn less prominently than the original.
  return { kind: 'gives', text: valuesText(message.values) || 'nothing new', isOnce: true }
}

/** Lists values with the members that proposed them: `a: red, b: green`. */
function valuesText(values: Values): string {
  return Object.entries(values)
    .map(([proposer, value]) => `${proposer}: ${valueText(value)}`)
    .join(', ')
}
