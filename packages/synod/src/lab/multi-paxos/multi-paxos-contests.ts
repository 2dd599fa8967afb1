import { multiPaxosCodec, type Durable, type Message, type MultiPaxosState } from '../../protocols/multi-paxos/index.ts'
import { pick, type Contests } from '../../simulator/index.ts'
import { boundsCoverDecided, repairsRecoverTerms } from '../log-engine/checks/repair-outcome.ts'
import { electionTimeout } from '../log-engine/contest/contested-engine.ts'
import { contestsOf } from '../log-engine/contest/contests.ts'
import { drawMultiPaxosChallenge } from './challenges.ts'
import { replacedValue, snapshotsAwaitHandOver, trueElectorates } from './contest-invariants.ts'
import { MultiPaxosMessageRules } from './message-rules.ts'
import { multiPaxosRepairView } from './multi-paxos-repair-view.ts'
import { testedMultiPaxos, type MultiPaxosSettings } from './multi-paxos-subject.ts'
import type { ObservedMultiPaxos } from './observed-multi-paxos.ts'

/** Short runs of the bare engines of Multi-Paxos. */
export const multiPaxosContests: Contests = contestsOf<Message, Durable, MultiPaxosState, ObservedMultiPaxos>({
  tested: testedMultiPaxos,
  codec: multiPaxosCodec,
  view: multiPaxosRepairView,
  invariants: [
    trueElectorates,
    snapshotsAwaitHandOver,
    boundsCoverDecided(multiPaxosRepairView),
    repairsRecoverTerms(multiPaxosRepairView),
  ],
  messageRules: () => new MultiPaxosMessageRules(),
  drawChallenge: drawMultiPaxosChallenge,
  whyNoSalvage: replacedValue,
  typeOf: ({ type }) => type,
  catchUpRequest: 'learn',
  drawSettings: (stream): Pick<MultiPaxosSettings, 'multiPaxos'> => ({
    multiPaxos: {
      electionTimeoutMin: electionTimeout,
      heartbeatInterval: electionTimeout / 5,
      alpha: pick(stream, [1, 2, 3, 8]),
      // A message always has room for one value.
      maxMessageBytes: pick(stream, [1, 100, 1024 * 1024]),
    },
  }),
})
