import { raftCodec, type Durable, type Message, type RaftState } from '../../protocols/raft/index.ts'
import { pick, type Contests } from '../../simulator/index.ts'
import { boundsCoverDecided, repairsRecoverTerms } from '../log-engine/checks/repair-outcome.ts'
import { electionTimeout, type ContestedEngine } from '../log-engine/contest/contested-engine.ts'
import { contestsOf } from '../log-engine/contest/contests.ts'
import { drawRaftChallenge } from './challenges.ts'
import { offersHaveSuccessors } from './contest-invariants.ts'
import { RaftMessageRules } from './message-rules.ts'
import type { ObservedRaft } from './observed-raft.ts'
import { raftRepairView } from './raft-repair-view.ts'
import { testedRaft, type RaftSettings } from './raft-subject.ts'

export const contestedRaft: ContestedEngine<Message, Durable, RaftState, ObservedRaft> = {
  tested: testedRaft,
  codec: raftCodec,
  view: raftRepairView,
  invariants: [offersHaveSuccessors, boundsCoverDecided(raftRepairView), repairsRecoverTerms(raftRepairView)],
  messageRules: () => new RaftMessageRules(),
  drawChallenge: drawRaftChallenge,
  typeOf: ({ type }) => type,
  drawSettings: (stream): Pick<RaftSettings, 'raft'> => ({
    raft: {
      electionTimeoutMin: electionTimeout,
      heartbeatInterval: electionTimeout / 5,
      // A message always has room for one entry.
      maxMessageBytes: pick(stream, [1, 100, 1024 * 1024]),
      maxInflightMessages: pick(stream, [1, 2, 256]),
    },
  }),
}

/** Short runs of Raft's bare engines. */
export const raftContests: Contests = contestsOf(contestedRaft)
