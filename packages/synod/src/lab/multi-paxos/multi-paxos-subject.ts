import { failoverTiming, multiPaxosEngine } from '../../assembly/index.ts'
import { random, type NodeId, type RandomState } from '../../core/index.ts'
import {
  defaultMultiPaxosOptions,
  electorateAt,
  multiPaxosInvariants,
  type Durable,
  type Message,
  type MultiPaxosOptions,
} from '../../protocols/multi-paxos/index.ts'
import { pick, type Subject } from '../../simulator/index.ts'
import { crashTolerantStore, drawElectionTimeout, drawSegmentBytes } from '../log-engine/store/crash-tolerant-store.ts'
import type { HistoryJudge } from '../log-engine/checks/judge-history.ts'
import { drawPriorities, memberSettings, withHostOptions } from '../log-engine/store/member-settings.ts'
import { forgottenVotesAreVoid, repairsRecoverDecided } from '../log-engine/checks/repair-invariants.ts'
import type { WatchesAndLocks } from '../log-engine/watches-and-locks/watches-and-locks.ts'
import { StoreRun } from '../log-engine/store/store-run.ts'
import type { StoreMember, StoreSettings, TestedEngine } from '../log-engine/tested-engine.ts'
import { multiPaxosRepairView } from './multi-paxos-repair-view.ts'
import { ObservedMultiPaxos } from './observed-multi-paxos.ts'
import { membershipSituations, multiPaxosSituations } from './situations.ts'

// Multi-Paxos as a `Subject`: the description from which the simulator draws a plan for each seed, and runs it.

/** The randomly generated settings for Multi-Paxos and its members, which are stored in the plan. */
export interface MultiPaxosSettings extends StoreSettings {
  readonly multiPaxos: Partial<MultiPaxosOptions>
}

const testedMultiPaxos: TestedEngine<Message, Durable, ObservedMultiPaxos> = {
  engine: multiPaxosEngine,
  invariants: [
    ...multiPaxosInvariants,
    forgottenVotesAreVoid(multiPaxosRepairView),
    repairsRecoverDecided(multiPaxosRepairView),
  ],
  situations: multiPaxosSituations,
  membershipSituations,
  // A read is confirmed by the voters of the next undecided slot.
  electorate: ({ state, alpha }) => electorateAt(state, state.decided + 1, alpha),
  // At most α slots are open at a time.
  commandsPerSync: (settings) => optionsOf(settings).alpha,
  observe: (id, settings) => new ObservedMultiPaxos(id, failoverTiming(optionsOf(settings))),
}

function optionsOf(settings: unknown): MultiPaxosOptions {
  return { ...defaultMultiPaxosOptions, ...(settings as MultiPaxosSettings).multiPaxos }
}

/**
 * The replicated store over Multi-Paxos, with the production classes from the journal to the store. The caller supplies
 * the history checker, and `ExtraClients` for plans with `watchesAndLocks`, so that the playground can load both on
 * demand.
 */
export function multiPaxosJudgedBy(
  judge: HistoryJudge,
  ExtraClients?: typeof WatchesAndLocks,
): Subject<StoreMember<Message, Durable>, ObservedMultiPaxos> {
  return {
    name: 'multi-paxos',
    ...crashTolerantStore,
    settings: drawSettings,
    // Creates the run for a plan.
    play: (plan, stage) => new StoreRun(testedMultiPaxos, plan, stage, judge, ExtraClients),
  }
}

/** Draws small limits and short intervals as well as production's, so that short runs reach them. */
function drawSettings(stream: RandomState, nodes: readonly NodeId[]): MultiPaxosSettings {
  const drawOneOf = <T>(choices: readonly T[]): T => pick(stream, choices)
  const electionTimeoutMin = drawElectionTimeout(stream)
  const segmentBytes = drawSegmentBytes(stream, nodes)

  const drawn = {
    multiPaxos: {
      electionTimeoutMin,
      heartbeatInterval: electionTimeoutMin / 10,
      alpha: drawOneOf([1, 2, 8, 32]),
      // A record must fit into a small segment.
      maxMessageBytes: Math.min(segmentBytes / 4, drawOneOf([512, 4096, 65_536])),
      maxUncommittedBytes: drawOneOf([1024, 64 * 1024, 64 * 1024 * 1024]),
    },
    member: memberSettings({
      electionTimeoutMin,
      entries: drawOneOf([20, 50, 200, 100_000]),
      keepEntries: drawOneOf([5, 20, 1000]),
      segmentBytes,
      chunkBytes: drawOneOf([256, 1024, 65_536]),
    }),
  }
  const extraClients = random(stream) < 0.1 ? { watchesAndLocks: true } : {}
  const member = withHostOptions(stream, drawn.member, { isByzantine: false })

  return { ...drawn, ...extraClients, member, ...drawPriorities(stream, nodes) }
}
