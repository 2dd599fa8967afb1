// Shows PBFT in the playground. The lens below translates the protocol for the page: `look` turns a replica's state
// into what the picture draws, `read` labels a message, and `narrate` describes the change from one look to the next.
// These three parts are in the folder pbft/. recording/lens.ts describes all fields of a lens.

import { crc32, openFrame } from 'synod/internal/core'
import { readPeerMessage } from 'synod/internal/member'
import { pbftCodec, quorumOf, type PbftNode } from 'synod/internal/protocols/pbft'
import { pbftJudgedBy, type PbftSettings } from 'synod/internal/lab/pbft'
import type { Lens } from '../recording/lens.ts'
import type { Meaning } from '../recording/message.ts'
import { phrase } from '../recording/phrase.ts'
import { storeRecorder, type Record } from '../recording/recorder.ts'
import { splitOrder } from './parts/damage.ts'
import { operationText, writeOf } from './parts/store-text.ts'
import { equivocationEvents, requestEvents, viewEvents } from './pbft/events.ts'
import { meaningOf } from './pbft/labels.ts'
import { lookOf, type PbftLook } from './pbft/look.ts'

export const title = 'PBFT'

const pbftLens: Lens<PbftNode, PbftLook> = {
  title,
  picture: 'pbft',
  timer: 'viewChange',
  table: { title: 'Requests in order', columns: undefined, firm: 'committed', open: 'not yet', note: '' },
  beginning: {
    phrase: phrase`No request yet`,
    why: phrase`The primary gives each request a sequence number. The backups check that they all received the same one.`,
    tone: 'calm',
  },
  look: lookOf,
  read: (frame) => {
    const wire = readPeerMessage(openFrame(frame, crc32), pbftCodec)
    const meaning: Meaning = wire.type === 'protocol' ? meaningOf(wire.message) : { kind: 'other', text: wire.type }
    // Replicas keep retransmitting messages that may have been lost. `isOnce` draws the repetitions as heartbeats.
    return { ...meaning, isOnce: true }
  },
  narrate: (id, now, before, past) =>
    before === undefined
      ? []
      : [...viewEvents(id, now, before, past), ...equivocationEvents(past), ...requestEvents(id, now, before, past)],
  describe: operationText,
  // `quorumOf` needs only the number of replicas, so their names do not matter.
  quorum: (members) => quorumOf({ replicas: Array.from({ length: members }, String) }),
  damage: splitOrder,
  write: writeOf,
  liars: ({ settings }) => Object.keys((settings as PbftSettings).liars),
}

export const record: Record = storeRecorder(pbftJudgedBy, pbftLens)
