// Shows Multi-Paxos in the playground. The lens below translates the protocol for the page: `look` turns a member's
// state into what the picture of logs draws, `read` labels a message, and `narrate` describes the change from one look
// to the next. These three parts are in the folder multi-paxos/. recording/lens.ts describes all fields of a lens.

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
  picture: 'logs',
  timer: 'election',
  table: {
    title: 'Slot',
    columns: undefined,
    // The legend: for a cell that is final, for one that is not, and for a cell's note.
    firm: 'known to be chosen',
    open: 'accepted',
    note: 'number and color: ballot round',
  },
  beginning: {
    phrase: phrase`No member leads yet`,
    why: phrase`The first member whose timer expires prepares a ballot for all slots at once.`,
    tone: 'calm',
  },
  look: lookOf,
  read: (frame) => frameMeaning(frame, multiPaxosCodec, meaningOf),
  narrate: (id, now, before, past) =>
    before === undefined ? [] : [...roleEvents(id, now, before, past), ...slotEvents(now, before, past)],
  describe: operationText,
  quorum: majority,
  disagreement: disagreementOf,
  access: accessOf,
  write: writeOf,
  query: { type: 'get', key: 'x' },
  isReconfigurable: true,
}

/** Simulates and records a run. */
export const record: Record = storeRecorder(multiPaxosJudgedBy, multiPaxosLens)
/** Shows a path that the model checker has found. */
export const explored: ExploredLens = exploredBy(multiPaxosLens, meaningOf)
