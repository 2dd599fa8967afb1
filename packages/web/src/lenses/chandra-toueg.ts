// Shows Chandra and Toueg's rotating coordinator protocol in the playground. Its lens (recording/lens.ts) turns a
// member's state into what the picture draws, labels the messages, and describes suspicions, rounds and decisions.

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

/** A member's visible state. `proposal` and `decided` are empty while it has none. */
interface ChandraTouegLook extends SuspectingLook {
  readonly round: number
  readonly proposal: string
  readonly decided: string
}

const whyDecided = phrase`A majority has adopted this value, so every later coordinator will propose it too.`

const chandraTouegLens: Lens<ParticipantNode<ChandraTouegState>, ChandraTouegLook> = {
  title: 'Chandra-Toueg',
  picture: 'detectors',
  table: {
    title: 'What each knows',
    columns: ['estimate', 'suspects', 'decided'],
    firm: 'on disk',
    open: 'in memory only',
    note: 'small: the round',
  },
  beginning: {
    phrase: phrase`Nothing is proposed yet`,
    why: phrase`Each round has a coordinator. A failure detector says when to give up on it, and may be wrong.`,
    tone: 'calm',
  },
  look: ({ state, durable }, members) => {
    const { round, estimate, timestamp, decided, detection } = state
    // `timestamp` is the round in which the member adopted its estimate, or 0 if the estimate is its own input.
    const proposal = valueText(state.proposal)
    const { suspected } = detection.output
    const isActive = round > 0 && decided === undefined
    const isEstimateStored = durable.estimate?.checksum === estimate?.checksum

    return {
      ...statusOf(state, proposal),
      number: isActive && proposal === '' ? `round ${round}` : '',
      // `cell(text, isFirm, note)` is an entry in a table. A firm one is drawn as final.
      cells: [
        cell(valueText(estimate), isEstimateStored, timestamp === 0 ? '' : String(timestamp)),
        cell(suspected.join(', '), false),
        cell(valueText(decided), durable.decided !== undefined),
      ],
      firstCell: 0,
      fields: { round, estimate: valueText(estimate), ts: timestamp, suspected: suspected.join(', ') },
      consensus: {
        round: cell(round === 0 ? '' : String(round), false, `led by ${members[round % members.length]}`),
        estimate: cell(valueText(estimate), false, timestamp === 0 ? '' : `round ${timestamp}`),
        decided: cell(valueText(decided), true),
      },
      facts: [`adopted ${timestamp}`, `round ${round}`],
      tally: isActive ? tallyOf(state, members) : undefined,
      value: valueText(decided ?? state.proposal),
      tells: valueText(decided),
      round,
      suspected,
      proposal: isActive ? proposal : '',
      decided: valueText(decided),
    }
  },
  read: (frame) => meaningOf(chandraTouegCodec.readMessage(openFrame(frame, crc32))),
  narrate: (id, now, before, past) => [
    ...suspicions(id, now.suspected, before?.suspected ?? []),
    ...roundEvents(id, now, before, past),
    ...decision(id, now, before, past, whyDecided),
  ],
  describe: inputText,
  quorum: majority,
  write: askColor,
}

export const record: Record = recorder(chandraTouegSubject, chandraTouegLens)
export const explored: ExploredLens = exploredBy(chandraTouegLens, meaningOf)

/** `proposal` is empty unless the member coordinates this round and has proposed a value. */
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

function valueLabel(name: string, command: Command | undefined): Pick<Meaning, 'text' | 'value'> {
  const value = valueText(command)
  return { text: value === '' ? `no ${name}` : `${name} ${value}`, value }
}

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

function roundEvents(
  id: NodeId,
  now: ChandraTouegLook,
  before: ChandraTouegLook | undefined,
  past: Past,
): readonly Event[] {
  const events: Event[] = []
  if (now.round > 1 && now.round > (before?.round ?? 0) && past.isNew(`round ${now.round}`))
    events.push({
      phrase: phrase`${[id]} enters round ${now.round}`,
      why: phrase`It has given up on the previous round. The role of coordinator passes to the next member.`,
      tone: 'asks',
      isKeyEvent: true,
    })

  if (now.proposal !== '' && (now.proposal !== before?.proposal || now.round !== before.round))
    events.push({
      phrase: phrase`${[id]} proposes ${now.proposal} for round ${now.round}`,
      why: phrase`It has estimates from a majority and picks the most recently adopted one, which may already be decided.`,
      tone: 'leads',
      isKeyEvent: true,
    })

  return events
}
