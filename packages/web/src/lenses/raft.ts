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
  timer: 'election',
  table: {
    title: 'Log index',
    columns: undefined,
    firm: 'committed',
    open: 'not known to be committed',
    note: 'number and color: term',
  },
  beginning: {
    phrase: phrase`No member leads yet`,
    why: phrase`Each member waits a random time for a leader’s heartbeat. The first whose timer expires asks for votes.`,
    tone: 'calm',
  },
  look: lookOf,
  read: (frame) => frameMeaning(frame, raftCodec, meaningOf),
  narrate: (id, now, before, past) =>
    before === undefined
      ? []
      : [roleEvents, logEvents, snapshotEvents].flatMap((events) => events(id, now, before, past)),
  describe: operationText,
  access: accessOf,
  quorum: majority,
  disagreement: disagreementOf,
  damage: raftDamage,
  write: writeOf,
  query: { type: 'get', key: 'x' },
  isReconfigurable: true,
}

/** Simulates and records a run. */
export const record: Record = storeRecorder(raftJudgedBy, raftLens)
/** Shows a path that the model checker has found. */
export const explored: ExploredLens = exploredBy(raftLens, meaningOf)
