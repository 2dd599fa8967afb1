// Shows Multi-Paxos in the playground. The page knows nothing about any protocol, so a _lens_ translates for it. A
// member's _look_ is the part of its state that the page shows.

import { majority } from 'synod/internal/core'
import { multiPaxosCodec, type MultiPaxosNode } from 'synod/internal/protocols/multi-paxos'
import { multiPaxosJudgedBy } from 'synod/internal/lab/multi-paxos'
import { disagreementOf } from '../recording/disagreement.ts'
import { exploredBy, type ExploredLens } from '../recording/explored-lens.ts'
import type { Lens } from '../recording/lens.ts'
import { phrase } from '../recording/phrase.ts'
import { storeRecorder, type Record } from '../recording/recorder.ts'
import { roleEvents, slotEvents } from './multi-paxos/events.ts'
import { meaningOf } from './multi-paxos/labels.ts'
import { lookOf, type MultiPaxosLook } from './multi-paxos/look.ts'
import { accessOf, frameMeaning, operationText, writeOf } from './parts/store-text.ts'

const multiPaxosLens: Lens<MultiPaxosNode, MultiPaxosLook> = {
  title: 'Multi-Paxos',
  // The file in pictures/ that draws the members.
  picture: 'logs',
  // The timer that the student can see and fire.
  timer: 'election',
  // The table of the members' logs. Its columns have no names, so they are numbered.
  table: {
    title: 'Slot',
    columns: undefined,
    // The legend: for a cell that is final, for one that is not, and for a cell's note.
    firm: 'known to be chosen',
    open: 'accepted',
    note: 'number and color: ballot round',
  },
  // The headline until something happens.
  beginning: {
    phrase: phrase`No member leads yet`,
    why: phrase`The first member whose timer expires prepares a ballot for all slots at once.`,
    tone: 'calm',
  },

  look: lookOf,
  // Decodes a message, and labels it.
  read: (frame) => frameMeaning(frame, multiPaxosCodec, meaningOf),
  // Describes how a member's look has changed. `past` is the run so far.
  narrate: (id, now, before, past) =>
    before === undefined ? [] : [...roleEvents(id, now, before, past), ...slotEvents(now, before, past)],
  quorum: majority,
  // Reports members that contradict each other.
  disagreement: disagreementOf,

  // The text for a client's operation, and the key and revision in its response.
  describe: operationText,
  access: accessOf,
  // The operations that the Write and Read buttons send.
  write: writeOf,
  query: { type: 'get', key: 'x' },
  // The student can add and remove members.
  isReconfigurable: true,
}

/** Simulates and records a run. */
export const record: Record = storeRecorder(multiPaxosJudgedBy, multiPaxosLens)
/** Shows a path that the model checker has found. */
export const explored: ExploredLens = exploredBy(multiPaxosLens, meaningOf)
