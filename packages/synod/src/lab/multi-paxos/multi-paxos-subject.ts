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
import { forgottenVotesAreVoid } from '../log-engine/checks/forgotten-votes.ts'
import { repairsRecoverDecided } from '../log-engine/checks/repair-invariants.ts'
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

/** The engine with its invariants, and with its coverage goals (`situations`), which some run must reach. */
export const testedMultiPaxos: TestedEngine<Message, Durable, ObservedMultiPaxos> = {
  engine: multiPaxosEngine,
  invariants: [
    ...multiPaxosInvariants,
    // These two check the repair of a member that has lost records. The view tells them how to read its state.
    forgottenVotesAreVoid(multiPaxosRepairView),
    repairsRecoverDecided(multiPaxosRepairView),
  ],
  isRepairReport: ({ type }) => type === 'tellPromise',
  situations: multiPaxosSituations,
  membershipSituations,
  // The voters that confirm a read are those of the next undecided slot (position in the log). They depend on `alpha`,
  // because a new membership takes effect that many slots after it was chosen.
  electorate: ({ state, alpha }) => electorateAt(state, state.decided + 1, alpha),
  // `alpha` is also the most slots that may be undecided at a time, so one disk sync can decide no more commands.
  commandsPerSync: (settings) => optionsOf(settings).alpha,
  // Creates the object through which the invariants see one member.
  observe: (id, settings) => new ObservedMultiPaxos(id, optionsOf(settings)),
}

/** The engine's options in a run with these settings. */
export function optionsOf(settings: unknown): MultiPaxosOptions {
  return failoverTiming({ ...defaultMultiPaxosOptions, ...(settings as MultiPaxosSettings).multiPaxos })
}

/**
 * Returns the system that the simulator tests: the replicated store over Multi-Paxos, with the production classes from
 * the journal to the store.
 *
 * `judge` checks the clients' history. `ExtraClients` is the class of the clients that watch keys and take locks, which
 * only some plans have. Both are parameters, and not imports, so that the browser playground can load them on demand.
 */
export function multiPaxosJudgedBy(
  judge: HistoryJudge,
  ExtraClients?: typeof WatchesAndLocks,
): Subject<StoreMember<Message, Durable>, ObservedMultiPaxos> {
  return {
    name: 'multi-paxos',
    // The cluster sizes, faults and client operations, which are the same as for Raft.
    ...crashTolerantStore,
    settings: drawSettings,
    // Creates the run for a plan.
    play: (plan, stage) => new StoreRun(testedMultiPaxos, plan, stage, judge, ExtraClients),
  }
}

/** Draws small limits and short intervals as well as production's, so that short runs reach them. */
export function drawSettings(stream: RandomState, nodes: readonly NodeId[]): MultiPaxosSettings {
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
      // The number of entries between two snapshots, and the number that the log keeps after a snapshot.
      entries: drawOneOf([20, 50, 200, 100_000]),
      keepEntries: drawOneOf([5, 20, 1000]),
      segmentBytes,
      chunkBytes: drawOneOf([256, 1024, 65_536]),
    }),
  }
  const extraClients = random(stream) < 0.1 ? { watchesAndLocks: true } : {}
  // Also draw the options that the server and `replicate()` set differently, so that the runs cover both.
  const member = withHostOptions(stream, drawn.member, { isByzantine: false })

  // In a third of the runs, each member gets a priority for becoming the leader.
  return { ...drawn, ...extraClients, member, ...drawPriorities(stream, nodes) }
}
