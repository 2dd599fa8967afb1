// Shows Ben-Or's randomized consensus in the playground. The lens below translates the protocol for the page: `look`
// turns a member's state into what the picture draws, `read` labels a message, and `narrate` describes the change from
// one look to the next. In a `phrase` template, an array such as `${[id]}` is shown as highlighted member names.

import { crc32, openFrame, type NodeId } from 'synod/internal/core'
import { benOrCodec, type BenOrState, type Message } from 'synod/internal/protocols/ben-or'
import type { ParticipantNode } from 'synod/internal/simulator'
import { benOrSubject, type BenOrSettings } from 'synod/internal/lab/ben-or'
import { exploredBy, type ExploredLens } from '../recording/explored-lens.ts'
import type { Event, Lens, Look, Past } from '../recording/lens.ts'
import type { Meaning } from '../recording/message.ts'
import { phrase } from '../recording/phrase.ts'
import { recorder, type Record } from '../recording/recorder.ts'
import { decision } from './parts/single-decision.ts'

/** A member's visible state. In each round it votes twice: a report of its value, and then a proposal. */
export interface BenOrLook extends Look {
  readonly round: number
  /** The member's own report and proposal for each round. Round 1 is at index 0. */
  readonly said: BenOrState['said']
  /** `0` or `1`, or empty until the member has decided. */
  readonly decided: string
}

/** A message's label, with the vote that the message carries, if any. */
export interface BenOrMeaning extends Meaning {
  /** `?` is the proposal of a member that has seen no majority for either value. */
  readonly vote?: { readonly type: string; readonly round: number; readonly value: number | '?' }
}

const whyDecided = phrase`More than f members proposed it, so every other member receives one of those proposals and adopts the value.`

const benOrLens: Lens<ParticipantNode<BenOrState>, BenOrLook> = {
  title: 'Ben-Or',
  picture: 'coins',
  table: {
    title: 'Votes by round: report → proposal',
    // The columns are simply numbered. The other three texts are the legend: for a final cell, for any other cell, and
    // for the question mark.
    columns: undefined,
    firm: 'proposal made',
    open: 'report alone',
    note: '?: no majority was seen',
  },
  beginning: {
    phrase: phrase`No value is proposed yet`,
    why: phrase`Each member begins with 0 or 1. There is no leader, and no clock decides anything.`,
    tone: 'calm',
  },
  look: lookOf,
  read: (frame) => meaningOf(benOrCodec.readMessage(openFrame(frame, crc32))),
  narrate: (id, now, before, past) => [
    ...roundEvents(id, now, before, past),
    ...decision(id, now, before, past, whyDecided),
  ],
  describe: (operation) => `propose ${(operation as { readonly propose: number }).propose}`,
  // The student's inputs alternate between 1 and 0.
  write: (count) => ({ propose: count % 2 }),
  // A member waits for the votes of all members but f, the number that may be faulty.
  quorum: (members, settings) => members - ((settings as BenOrSettings).benOr.f ?? 0),
  liars: ({ settings }) => (settings as BenOrSettings).liars ?? [],
}

/** Simulates and records a run. */
export const record: Record = recorder(benOrSubject, benOrLens)
/** Shows a path that the model checker has found. */
export const explored: ExploredLens = exploredBy(benOrLens, meaningOf)

function lookOf({ state }: ParticipantNode<BenOrState>): BenOrLook {
  const { round, said, decided } = state
  const currentVotes = said[round - 1]

  return {
    ...statusOf(state),
    // The member's row in the table has one cell for each round. It is drawn as final once both votes are cast.
    cells: said.map(({ report, proposal }) => ({
      text: proposal === undefined ? String(report) : `${report} → ${proposal}`,
      note: '',
      isFirm: proposal !== undefined,
    })),
    firstCell: 0,
    round,
    fields: { round, report: currentVotes?.report ?? 'none', proposal: currentVotes?.proposal ?? 'none' },
    // The protocol keeps changing `said`, and a look must remain a picture of its own moment.
    said: structuredClone(said),
    decided: decided === undefined ? '' : String(decided.value),
  }
}

/**
 * The text and style of a member. The protocol has no leader, so the leader's style marks a member that has decided.
 */
function statusOf({ round, decided }: BenOrState): Pick<Look, 'role' | 'words' | 'number'> {
  if (decided !== undefined) return { role: 'leads', words: `decided ${decided.value}`, number: '' }
  if (round > 0) return { role: 'asks', words: 'votes', number: `round ${round}` }
  return { role: 'follows', words: 'waits', number: '' }
}

/**
 * Labels a message. Its `kind` chooses the style in which it is drawn. A `confirmation` is a third vote in each round,
 * which exists only if the members share a common coin, and its option `confirmed` is set.
 */
function meaningOf(message: Message): BenOrMeaning {
  switch (message.type) {
    case 'report':
    case 'proposal':
    case 'confirmation': {
      const { type, round, value } = message
      return {
        kind: type === 'report' ? 'asks' : 'gives',
        text: `${type} ${value}`,
        fields: { round, value },
        vote: message,
      }
    }
    case 'decided':
      return { kind: 'gives', text: `decided ${message.value}` }
    case 'missing':
      return { kind: 'other', text: 'request for lost votes', isResponse: true }
  }
}

/** Reports that a member has started a round. Only the first member to reach a later round gets a headline. */
function roundEvents(id: NodeId, now: BenOrLook, before: BenOrLook | undefined, past: Past): readonly Event[] {
  if (now.round === 0 || now.round === before?.round) return []

  const value = String(now.said.at(-1)?.report)
  if (now.round === 1) return [{ phrase: phrase`${[id]} starts with ${value}`, tone: 'asks' }]

  return [
    {
      phrase: phrase`${[id]} starts round ${now.round} with ${value}`,
      why: phrase`It adopts a value that enough members proposed. If there is none, it tosses a coin.`,
      tone: 'asks',
      isKeyEvent: past.isNew(`round ${now.round}`),
    },
  ]
}
