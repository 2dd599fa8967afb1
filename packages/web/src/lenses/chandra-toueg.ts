// Shows Chandra and Toueg's rotating coordinator protocol in the playground. In each round, the members send their
// estimates of the decision to that round's coordinator, which proposes one of them and collects acknowledgments.
//
// The lens below translates the protocol for the page: `look` turns a member's state into what the picture draws,
// `read` labels a message, and `narrate` describes the change from one look to the next. In a `phrase` template, an
// array such as `${[id]}` is shown as highlighted member names.

import { crc32, majority, openFrame, type Command, type NodeId } from 'synod/internal/core'
import { chandraTouegCodec, type ChandraTouegState, type Message } from 'synod/internal/protocols/chandra-toueg'
import type { ParticipantNode } from 'synod/internal/simulator'
import { chandraTouegSubject } from 'synod/internal/lab/chandra-toueg'
import { exploredBy, type ExploredLens } from '../recording/explored-lens.ts'
import type { Event, Lens, Look, Past, Tally } from '../recording/lens.ts'
import type { Meaning } from '../recording/message.ts'
import { phrase } from '../recording/phrase.ts'
import { recorder, type Record } from '../recording/recorder.ts'
import { inputText, valueText } from './parts/json-text.ts'
import { askColor, cell, decision } from './parts/single-decision.ts'
import { meaningOfDetector, suspicions, type SuspectingLook } from './parts/suspicions.ts'

/** A member's visible state. */
interface ChandraTouegLook extends SuspectingLook {
  readonly round: number
  /** The value that the member proposes as the coordinator of this round. Otherwise empty. */
  readonly proposal: string
  /** Empty until the member has decided. */
  readonly decided: string
}

const whyDecided = phrase`A majority has adopted this value, so every later coordinator will propose it too.`

const chandraTouegLens: Lens<ParticipantNode<ChandraTouegState>, ChandraTouegLook> = {
  title: 'Chandra-Toueg',
  picture: 'detectors',
  // The table has a row for each member. The last three fields are its legend: what a final cell means, what any other
  // cell means, and what the small note in a cell is.
  table: {
    title: 'What each knows',
    columns: ['estimate', 'suspects', 'decided'],
    firm: 'on disk',
    open: 'in memory only',
    note: 'small: the round',
  },
  // The headline before the first event.
  beginning: {
    phrase: phrase`Nothing is proposed yet`,
    why: phrase`Each round has a coordinator. A failure detector says when to give up on it, and may be wrong.`,
    tone: 'calm',
  },
  look: lookOf,
  read: (frame) => meaningOf(chandraTouegCodec.readMessage(openFrame(frame, crc32))),
  narrate: (id, now, before, past) => [
    ...suspicions(id, now.suspected, before?.suspected ?? []),
    ...roundEvents(id, now, before, past),
    ...decision(id, now, before, past, whyDecided),
  ],
  describe: inputText,
  quorum: majority,
  // The student's writes propose colors.
  write: askColor,
}

/** Simulates and records a run. */
export const record: Record = recorder(chandraTouegSubject, chandraTouegLens)
/** Shows a path that the model checker has found. */
export const explored: ExploredLens = exploredBy(chandraTouegLens, meaningOf)

/** `state` is what the member has in memory, and `durable` is what it has on disk. */
function lookOf({ state, durable }: ParticipantNode<ChandraTouegState>, members: readonly NodeId[]): ChandraTouegLook {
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

    // The member's row in the table, from its first column on. `cell` takes a text, whether to draw it as final, and a
    // small note.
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

    // The fields from which `narrate` works out what has happened.
    round,
    suspected,
    proposal: isActive ? proposal : '',
    decided,
  }
}

/** The style and text of a member. `proposal` is empty unless it coordinates this round and has proposed a value. */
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

/** The label of a message that carries a value: `estimate red`, or `no estimate` if the value is missing. */
function valueLabel(name: string, command: Command | undefined): Pick<Meaning, 'text' | 'value'> {
  const value = valueText(command)
  return { text: value === '' ? `no ${name}` : `${name} ${value}`, value }
}

/**
 * Labels a message. `kind` chooses the style: `asks` for collecting support, and `gives` for handing out a value. With
 * `isOnce`, only the first such message on a link is drawn in full, and its retransmissions look like heartbeats.
 */
function meaningOf(message: Message): Meaning {
  switch (message.type) {
    case 'estimate':
      return { kind: 'asks', ...valueLabel('estimate', message.estimate), isOnce: true }
    case 'proposal':
      return { kind: 'gives', ...valueLabel('propose', message.value), isOnce: true }
    case 'ack':
    case 'nack':
      return { kind: 'asks', text: message.type, isResponse: true, isRefusal: message.type === 'nack' }
    case 'broadcast':
      return { kind: 'gives', ...valueLabel('decide', message.message.value), isOnce: true }
    case 'decision':
      return { kind: 'gives', ...valueLabel('decide', message.value) }
    case 'detector':
      return meaningOfDetector(message.message)
    case 'round':
      return { kind: 'other', text: `“I am in round ${message.round}”`, isResponse: true }
  }
}

/** Reports a round when the first member enters it, and each proposal of a coordinator. */
function roundEvents(
  id: NodeId,
  now: ChandraTouegLook,
  before: ChandraTouegLook | undefined,
  past: Past,
): readonly Event[] {
  const events: Event[] = []
  const hasEnteredLaterRound = now.round > 1 && now.round > (before?.round ?? 0)
  // `past.isNew` returns true only once in a run for each name.
  if (hasEnteredLaterRound && past.isNew(`round ${now.round}`))
    events.push({
      phrase: phrase`${[id]} enters round ${now.round}`,
      why: phrase`It has given up on the previous round. The role of coordinator passes to the next member.`,
      tone: 'asks',
      isKeyEvent: true,
    })

  const hasNewProposal = now.proposal !== '' && (now.proposal !== before?.proposal || now.round !== before.round)
  if (hasNewProposal)
    events.push({
      phrase: phrase`${[id]} proposes ${now.proposal} for round ${now.round}`,
      why: phrase`It has estimates from a majority and picks the most recently adopted one, which may already be decided.`,
      tone: 'leads',
      isKeyEvent: true,
    })

  return events
}
