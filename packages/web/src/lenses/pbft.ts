// Shows PBFT in the playground. The lens below translates the protocol for the page: `look` turns a replica's state
// into what the picture draws, `read` labels a message, and `narrate` describes the change from one look to the next.
// These three parts are in the folder pbft/.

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
  // The file in pictures/ that draws the replicas, and the timer that the student can see and fire.
  picture: 'pbft',
  timer: 'viewChange',
  // The table has numbered columns. `firm` and `open` are the legend's words for a final cell and for any other.
  table: { title: 'Requests in order', columns: undefined, firm: 'committed', open: 'not yet', note: '' },
  // The headline before anything has happened.
  beginning: {
    phrase: phrase`No request yet`,
    why: phrase`The primary gives each request a sequence number. The backups check that they all received the same one.`,
    tone: 'calm',
  },
  look: lookOf,
  read: (frame) => {
    // Besides PBFT's own messages, members exchange others, such as snapshot chunks. Those are labeled with their type.
    const wire = readPeerMessage(openFrame(frame, crc32), pbftCodec)
    const meaning: Meaning = wire.type === 'protocol' ? meaningOf(wire.message) : { kind: 'other', text: wire.type }
    // Replicas keep retransmitting messages that may have been lost. `isOnce` draws the repetitions as heartbeats.
    return { ...meaning, isOnce: true }
  },
  // `look` and `before` are a replica's new and previous looks, and `past` is the run so far.
  narrate: (id, look, before, past) => {
    if (before === undefined) return []
    return [
      ...viewEvents(id, look, before, past),
      ...equivocationEvents(past),
      ...requestEvents(id, look, before, past),
    ]
  },
  // The text for a client's operation.
  describe: operationText,
  // `quorumOf` needs only the number of replicas, so their names do not matter.
  quorum: (members) => quorumOf({ replicas: Array.from({ length: members }, String) }),
  // The harm to show after a violated invariant: two replicas have committed different requests under one number.
  damage: splitOrder,
  // The operation that the Write button sends.
  write: writeOf,
  // The Byzantine replicas, according to the run's settings.
  liars: ({ settings }) => Object.keys((settings as PbftSettings).liars),
}

/** Simulates a PBFT cluster that replicates the key-value store, and records the run through this lens. */
export const record: Record = storeRecorder(pbftJudgedBy, pbftLens)
