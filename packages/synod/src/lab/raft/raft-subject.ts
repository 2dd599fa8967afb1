import { failoverTiming, raftEngine } from '../../assembly/index.ts'
import { random, type NodeId, type RandomState } from '../../core/index.ts'
import {
  defaultRaftOptions,
  raftInvariants,
  type Durable,
  type Message,
  type RaftOptions,
} from '../../protocols/raft/index.ts'
import { pick, type Subject } from '../../simulator/index.ts'
import { crashTolerantStore, drawElectionTimeout, drawSegmentBytes } from '../log-engine/store/crash-tolerant-store.ts'
import type { HistoryJudge } from '../log-engine/checks/judge-history.ts'
import { drawPriorities, memberSettings, withHostOptions } from '../log-engine/store/member-settings.ts'
import { forgottenVotesAreVoid } from '../log-engine/checks/forgotten-votes.ts'
import { repairsRecoverDecided } from '../log-engine/checks/repair-invariants.ts'
import type { WatchesAndLocks } from '../log-engine/watches-and-locks/watches-and-locks.ts'
import { StoreRun } from '../log-engine/store/store-run.ts'
import type { StoreMember, StoreSettings, TestedEngine } from '../log-engine/tested-engine.ts'
import { commitsOwnTerm } from './commit-invariant.ts'
import { ObservedRaft } from './observed-raft.ts'
import { raftRepairView } from './raft-repair-view.ts'
import { membershipSituations } from './membership-situations.ts'
import { raftSituations } from './situations.ts'
import { isBlockedByUnsentPromotion } from './unsent-promotion.ts'

// Raft as a `Subject`: the description from which the simulator draws a plan for each seed, and runs it.

/** The randomly generated settings for Raft and its members, which are stored in the plan. */
export interface RaftSettings extends StoreSettings {
  readonly raft: Partial<RaftOptions>
}

/** The engine with its invariants, and with its coverage goals (`situations`), which some run must reach. */
export const testedRaft: TestedEngine<Message, Durable, ObservedRaft> = {
  engine: raftEngine,
  invariants: [
    ...raftInvariants,
    commitsOwnTerm,
    forgottenVotesAreVoid(raftRepairView),
    repairsRecoverDecided(raftRepairView),
  ],
  situations: raftSituations,
  membershipSituations,
  isElectionBlocked: isBlockedByUnsentPromotion,
  isRepairReport: ({ type }) => type === 'tellTerm',
  // Creates the object through which the invariants see one member.
  observe: (id, settings) => new ObservedRaft(id, optionsOf(settings)),
}

/** The engine's options in a run with these settings. */
export function optionsOf(settings: unknown): RaftOptions {
  return failoverTiming({ ...defaultRaftOptions, ...(settings as RaftSettings).raft })
}

/**
 * Returns the system that the simulator tests: the replicated store over Raft, with the production classes from the
 * journal to the store.
 *
 * `judge` checks the clients' history. `ExtraClients` is the class of the clients that watch keys and take locks, which
 * only some plans have. Both are parameters, and not imports, so that the browser playground can load them on demand.
 */
export function raftJudgedBy(
  judge: HistoryJudge,
  ExtraClients?: typeof WatchesAndLocks,
): Subject<StoreMember<Message, Durable>, ObservedRaft> {
  return {
    name: 'raft',
    // The cluster sizes, faults and client operations, which are the same as for Multi-Paxos.
    ...crashTolerantStore,
    settings: drawSettings,
    // Creates the run for a plan.
    play: (plan, stage) => new StoreRun(testedRaft, plan, stage, judge, ExtraClients),
  }
}

/** Draws small limits and short intervals as well as production's, so that short runs reach them. */
export function drawSettings(stream: RandomState, nodes: readonly NodeId[]): RaftSettings {
  const drawOneOf = <T>(choices: readonly T[]): T => pick(stream, choices)
  const electionTimeoutMin = drawElectionTimeout(stream)
  const snapshotEntries = drawOneOf([20, 50, 200, 100_000])
  const keepEntries = drawOneOf([5, 20, 1000])
  const segmentBytes = drawSegmentBytes(stream, nodes)

  const raft = {
    electionTimeoutMin,
    heartbeatInterval: electionTimeoutMin / 10,
    // A record must fit into a small segment.
    maxMessageBytes: Math.min(segmentBytes / 4, drawOneOf([512, 4096, 65_536])),
    maxInflightMessages: drawOneOf([1, 2, 16, 256]),
    maxUncommittedBytes: drawOneOf([1024, 64 * 1024, 64 * 1024 * 1024]),
  }
  const basicMember = memberSettings({
    electionTimeoutMin,
    entries: snapshotEntries,
    keepEntries,
    segmentBytes,
    chunkBytes: drawOneOf([256, 1024, 65_536]),
  })
  const extraClients = random(stream) < 0.1 ? { watchesAndLocks: true } : {}
  const member = withHostOptions(stream, basicMember, { isByzantine: false })

  return { raft, member, ...extraClients, ...drawPriorities(stream, nodes) }
}
