// Shows Raft in the playground. The lens below translates the protocol for the page: `look` turns a member's state into
// what the picture of logs draws, `read` labels a message, and `narrate` describes the change from one look to the
// next. These three parts are in the folder raft/. recording/lens.ts describes all fields of a lens.

import { majority } from 'synod/internal/core'
import { raftCodec, type RaftNode } from 'synod/internal/protocols/raft'
import { raftJudgedBy } from 'synod/internal/lab/raft'
import { disagreementOf } from '../recording/disagreement.ts'
import { exploredBy, type ExploredLens } from '../recording/explored-lens.ts'
import type { Lens } from '../recording/lens.ts'
import { phrase } from '../recording/phrase.ts'
import { storeRecorder, type Record } from '../recording/recorder.ts'
import { raftDamage } from './parts/raft-damage.ts'
import { accessOf, frameMeaning, operationText, writeOf } from './parts/store-text.ts'
import { meaningOf } from './raft/labels.ts'
import { logEvents, snapshotEvents } from './raft/log-events.ts'
import { lookOf, type RaftLook } from './raft/look.ts'
import { roleEvents } from './raft/role-events.ts'

const raftLens: Lens<RaftNode, RaftLook> = {
  title: 'Raft',
  picture: 'logs',
  // The protocol timer that the picture shows, and that the student can fire.
  timer: 'election',
  // Labels the table of logs. Undefined `columns` are numbered. `firm` and `open` are the legend's words for entries
  // that are final and for those that are not.
  table: {
    title: 'Log index',
    columns: undefined,
    firm: 'committed',
    open: 'not known to be committed',
    note: 'number and color: term',
  },
  // The headline until something happens.
  beginning: {
    phrase: phrase`No member leads yet`,
    why: phrase`Each member waits a random time for a leader’s heartbeat. The first whose timer expires asks for votes.`,
    tone: 'calm',
  },
  look: lookOf,
  read: (frame) => frameMeaning(frame, raftCodec, meaningOf),
  // `now` and `before` are the member's new and previous looks, and `past` is the run so far.
  narrate: (id, now, before, past) =>
    before === undefined
      ? []
      : [roleEvents, logEvents, snapshotEvents].flatMap((events) => events(id, now, before, past)),
  // These two interpret a client's operation on the key-value store, and the response to it.
  describe: operationText,
  access: accessOf,
  quorum: majority,
  // These two report members that contradict each other, and the harm after a violated invariant, such as a lost write.
  disagreement: disagreementOf,
  damage: raftDamage,
  // The operations that the Write and Read buttons send.
  write: writeOf,
  query: { type: 'get', key: 'x' },
  isReconfigurable: true,
}

/** Simulates and records a run. `raftJudgedBy` builds the simulated system: the key-value store over Raft. */
export const record: Record = storeRecorder(raftJudgedBy, raftLens)
/** Shows a path that the model checker has found. */
export const explored: ExploredLens = exploredBy(raftLens, meaningOf)
