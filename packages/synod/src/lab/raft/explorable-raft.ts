import { ActorSpace, describeModel, integer, toggle, type Explorable } from '../../explorer/index.ts'
import { beginnings } from './raft-beginnings.ts'
import { changeBound, featureBounds } from '../log-engine/model/engine-bounds.ts'
import { raftModel } from './raft-model.ts'

// The command-line options of `synod explore raft`. `integer` takes a help text, a default, a minimum and a maximum.
// A `toggle` is off by default.

/** The model for `synod explore`. */
export const explorableRaft: Explorable = describeModel({
  name: 'raft',
  description: "Raft, as Synod's servers run it",
  bounds: {
    servers: integer('Number of servers', 3, 1, 5),
    terms: integer('Highest term', 1, 1, 9),
    rounds: integer('Rounds of heartbeats or reads per leader; appending its first entry counts as one', 1, 1, 9),
    elections: integer('Total number of election timeouts', 2, 1, 15),
    proposals: integer('Number of commands, each proposed once', 1, 0, 8),
    reads: integer('Number of reads, each requested once', 0, 0, 4),
    change: changeBound,
    snapshots: integer('Total number of snapshots', 0, 0, 4),
    crashes: integer('Total number of crashes', 0, 0, 15),
    duplicates: integer('Number of messages that may arrive twice', 0, 0, 15),
    preVote: toggle('1: enable Pre-Vote'),
    checkQuorum: toggle('1: a leader without a quorum steps down'),
    symmetry: toggle('1: merge states that differ only in server names'),
    lateDisk: toggle('1: disk syncs may complete late or never'),
    behind: integer('Number of entries in a snapshot that all servers start with', 0, 0, 99),
    oneEntry: toggle('1: send at most one entry per message'),
    dead: toggle('1: also deliver messages that can no longer have an effect'),
    begin: integer(
      'Start after a predefined run from lab/raft/raft-beginnings.ts; 0: from the initial state',
      0,
      0,
      beginnings.length,
    ),
    transfers: integer('Number of leadership transfer requests', 0, 0, 4),
    ...featureBounds,
  },
  space: ({ symmetry, ...bounds }) => new ActorSpace(raftModel({ ...bounds, symmetric: symmetry })),
})
