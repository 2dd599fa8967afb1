// Shows Chandra and Toueg's consensus with a strong failure detector (S) in the playground. Its lens
// (recording/lens.ts) turns a member's state into what the picture draws, and labels the messages.

import { crc32, openFrame } from 'synod/internal/core'
import { strongCodec, type StrongMessage, type StrongState, type Values } from 'synod/internal/protocols/chandra-toueg'
import type { ParticipantNode } from 'synod/internal/simulator'
import { strongConsensusSubject } from 'synod/internal/lab/chandra-toueg'
import type { Lens } from '../recording/lens.ts'
import type { Meaning } from '../recording/message.ts'
import { phrase } from '../recording/phrase.ts'
import { recorder, type Record } from '../recording/recorder.ts'
import { inputText, valueText } from './parts/json-text.ts'
import { askColor, cell, decision } from './parts/single-decision.ts'
import { suspicions, type SuspectingLook } from './parts/suspicions.ts'

interface StrongLook extends SuspectingLook {
  /** The decided value, or empty until the member has decided. */
  readonly decided: string
}

const whyDecided = phrase`After n rounds all surviving members know the same values, and decide the first one (figure 5).`

const strongLens: Lens<ParticipantNode<StrongState>, StrongLook> = {
  title: 'Chandra-Toueg over S',
  picture: 'detectors',
  table: {
    title: 'The values that each knows',
    columns: 'members',
    firm: 'proposed by that member',
    open: '',
    note: '',
  },
  beginning: {
    phrase: phrase`Nothing is proposed yet`,
    why: phrase`The failure detector is never wrong here, so all members but one may crash.`,
    tone: 'calm',
  },
  look: ({ state: { round, known, decided, detection } }, members) => {
    const isActive = round > 0 && decided === undefined
    const activity = isActive ? 'collects' : 'undecided'

    return {
      role: isActive ? 'asks' : 'follows',
      words: decided === undefined ? activity : `decided ${valueText(decided)}`,
      number: isActive ? `round ${round}` : '',
      // A cell is an entry in the picture's table. Its second argument says whether to draw it as final.
      cells: members.map((id) => cell(valueText(known[id]), true)),
      firstCell: 0,
      consensus: {
        round: cell(round === 0 ? '' : String(round), false),
        knows: cell(members.flatMap((id) => valueText(known[id]) || []).join(', '), false),
        decided: cell(valueText(decided), true),
      },
      suspected: detection.output.suspected,
      decided: valueText(decided),
    }
  },
  read: (frame) => meaningOf(strongCodec.readMessage(openFrame(frame, crc32))),
  narrate: (id, now, before, past) => [
    ...suspicions(id, now.suspected, before?.suspected ?? []),
    ...decision(id, now, before, past, whyDecided),
  ],
  describe: inputText,
  write: askColor,
}

export const record: Record = recorder(strongConsensusSubject, strongLens)

function knownText(values: Values): string {
  return Object.entries(values)
    .map(([id, value]) => `${id}: ${valueText(value)}`)
    .join(', ')
}

/** Labels a message. `beat` is drawn as a heartbeat, and `gives` as data. `isOnce` plays down retransmissions. */
function meaningOf(message: StrongMessage): Meaning {
  if (message.type === 'detector') return { kind: 'beat', text: message.message.type }
  return { kind: 'gives', text: knownText(message.values) || 'nothing new', isOnce: true }
}
