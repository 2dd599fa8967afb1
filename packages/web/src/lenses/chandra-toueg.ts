// Shows Chandra and Toueg's rotating coordinator protocol in the playground. In each round, the members send their
// estimates of the decision to that round's coordinator, which proposes one of them and collects acknowledgments.
//
// The lens below translates the protocol for the page: `look` turns a member's state into what the picture draws,
// `read` labels a message, and `narrate` describes the change from one look to the next. In a `phrase` template, an
// array such as `${[id]}` is shown as highlighted member names.

import { crc32, majority, openFrame, type NodeId } from 'synod/internal/core'
import { chandraTouegCodec, type ChandraTouegState } from 'synod/internal/protocols/chandra-toueg'
import type { ParticipantNode } from 'synod/internal/simulator'
import { chandraTouegSubject } from 'synod/internal/lab/chandra-toueg'
import { exploredBy, type ExploredLens } from '../recording/explored-lens.ts'
import type { Event, Lens, Past } from '../recording/lens.ts'
import { phrase } from '../recording/phrase.ts'
import { recorder, type Record } from '../recording/recorder.ts'
import { meaningOf } from './chandra-toueg/labels.ts'
import { lookOf, type ChandraTouegLook } from './chandra-toueg/look.ts'
import { inputText } from './parts/json-text.ts'
import { askColor, decision } from './parts/single-decision.ts'
import { suspicions } from './parts/suspicions.ts'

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
