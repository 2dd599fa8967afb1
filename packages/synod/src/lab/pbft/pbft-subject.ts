import { memberPbftOptions, pbftEngine } from '../../assembly/index.ts'
import { overlay, type NodeId } from '../../core/index.ts'
import { defaultMemberOptions } from '../../member/index.ts'
import {
  pbftInvariants,
  viewsStayTogether,
  type Durable,
  type Message,
  type PbftOptions,
} from '../../protocols/pbft/index.ts'
import { declareCheck, VirtualSignatures, type Check, type Plan, type Subject } from '../../simulator/index.ts'
import type { HistoryJudge } from '../log-engine/checks/judge-history.ts'
import type { WatchesAndLocks } from '../log-engine/watches-and-locks/watches-and-locks.ts'
import { StoreRun } from '../log-engine/store/store-run.ts'
import { drawOperation, pace } from '../log-engine/store/store-workload.ts'
import type { StoreMember, TestedEngine } from '../log-engine/tested-engine.ts'
import { liarsMax } from './attacks.ts'
import { BlameCheck, blameCheckName } from './blame-check.ts'
import { pbftAdministration } from './administration.ts'
import { ConsentRun } from './consent-run.ts'
import { newestOf } from './member-changes.ts'
import { ObservedPbft, plainReplicas, type ReplicaFactory } from './observed-pbft.ts'
import { reportCoversCommits } from './read-invariants.ts'
import type { runReplicas } from './run-replicas.ts'
import { drawSettings, type PbftSettings } from './settings.ts'
import { pbftSituations } from './situations.ts'

// PBFT as a `Subject`: the description from which the simulator draws a plan for each seed, and runs it. PBFT tolerates
// f faulty replicas, here called "liars", out of 3f + 1.

/**
 * Returns the engine with its invariants and coverage goals (`situations`), for one run.
 *
 * The checks see each replica through an observer, which the run creates by calling `observe`. The observers of honest
 * replicas are collected in `honestReplicas`.
 *
 * A backup "blames" the primary when it asks for a view change. `BlameCheck` verifies that the backup had a reason, and
 * reports its violations to `blameVerdict`.
 */
function testedPbft(
  plan: Plan,
  honestReplicas: Map<NodeId, ObservedPbft>,
  blameVerdict: Check,
  createReplica: ReplicaFactory,
): TestedEngine<Message, Durable, ObservedPbft> {
  const signatures = new VirtualSignatures()
  const { liars } = plan.settings as PbftSettings
  const hasTooManyLiars = Object.keys(liars).length > liarsMax(plan.nodes)

  return {
    engine: pbftEngine,
    // With more than f faulty replicas, only one invariant is kept: no honest replica runs more than one view ahead of
    // f + 1 honest ones. The run still checks what the clients see.
    invariants: hasTooManyLiars ? [viewsStayTogether] : [...pbftInvariants, reportCoversCommits],
    situations: pbftSituations,
    membershipSituations: [],
    // The voters whose quorum confirms a read. Only a joint membership, as in Raft, would have `outgoing` voters.
    electorate: ({ state }) => ({ voters: state.replicas, outgoing: [] }),
    liars: Object.keys(liars),
    // A repair ends at the first checkpoint that is a whole window after the member's first request.
    commandsPerRepair: (settings) => {
      const { window, checkpointInterval } = replicaOptions(plan, settings as PbftSettings)
      return window + checkpointInterval
    },
    // `liars[id]` describes how that replica misbehaves, and is undefined for an honest one.
    observe: (id, settings) => {
      const options = replicaOptions(plan, settings as PbftSettings)
      const votersNow = (): readonly NodeId[] => votersToIntroduce(id, plan, honestReplicas)
      const observer = new ObservedPbft(id, options, signatures, createReplica, votersNow)
      if (liars[id] !== undefined) return observer

      honestReplicas.set(id, observer)
      const checked = needsOldBlaming(plan) ? observer : withBlameCheck(observer, blameVerdict)

      // A reverted member has a second observer until it restarts. The one that has created its engine has its state.
      const engine: ObservedPbft['engine'] = (env, durableCount) => {
        honestReplicas.set(id, observer)
        return checked.engine(env, durableCount)
      }
      return overlay(observer, { engine })
    },
  }
}

/**
 * A backup should blame the primary only for a request that the primary was sent, which `BlameCheck` verifies. Older
 * releases also blamed it for other requests. A plan with `fromVersion` comes from a replay file of such a release
 * (version 2 or 3). It replays only with the old behavior, and so without that check.
 */
function needsOldBlaming(plan: Plan): boolean {
  return plan.fromVersion !== undefined
}

function replicaOptions(plan: Plan, { member, pbft }: PbftSettings): PbftOptions {
  const { fastFailover } = { ...defaultMemberOptions, ...member }
  const blamesUnforwarded = needsOldBlaming(plan)
  return { ...memberPbftOptions, fastFailover: fastFailover === true, blamesUnforwarded, ...pbft }
}

/** Returns the voters that a joining replica is told about when it starts. An initial member needs none. */
function votersToIntroduce(
  id: NodeId,
  plan: Plan,
  honestReplicas: ReadonlyMap<NodeId, ObservedPbft>,
): readonly NodeId[] {
  if (plan.nodes.includes(id)) return []

  // The replica that has got furthest knows the current voters. It has none until the initial members have connected.
  const { replicas: voters } = newestOf(honestReplicas.values())
  return voters.length === 0 ? plan.nodes : voters
}

/**
 * The run calls an observer's `engine` at each start of its replica, to create the protocol instance. This returns a
 * variant of that method, which also puts a new `BlameCheck` around that instance.
 */
function withBlameCheck(observer: ObservedPbft, blameVerdict: Check): Pick<ObservedPbft, 'engine'> {
  const engine: ObservedPbft['engine'] = (env, durableCount) => {
    // First `watch` wraps `env`, so that the check sees the messages sent through it. Then it calls back, and the
    // original observer creates the engine with that wrapper.
    const check = new BlameCheck(blameVerdict)
    return check.watch(env, (watchedEnv) => observer.engine(watchedEnv, durableCount))
  }
  return { engine }
}

/**
 * Returns the system that the simulator tests: the replicated store over PBFT, with the production classes from the
 * journal to the store.
 *
 * `judge` checks the clients' history. `ExtraClients` is the class of the clients that watch keys and take locks, which
 * only some plans have. Both are parameters, and not imports, so that the browser playground can load them on demand.
 */
export function pbftJudgedBy(
  judge: HistoryJudge,
  ExtraClients?: typeof WatchesAndLocks,
): Subject<StoreMember<Message, Durable>, ObservedPbft> {
  return pbftWithReplicas((plan) => plainReplicas((plan.settings as PbftSettings).liars), judge, ExtraClients)
}

/** Like `pbftJudgedBy`, but `replicasOf` returns the function that creates the replicas of a run. */
export function pbftWithReplicas(
  replicasOf: typeof runReplicas,
  judge: HistoryJudge,
  ExtraClients: typeof WatchesAndLocks | undefined,
): Subject<StoreMember<Message, Durable>, ObservedPbft> {
  return {
    name: 'pbft',
    // A cluster size is drawn as often as it is listed.
    sizes: [4, 4, 4, 5, 6, 7],
    // The time scale in milliseconds, from which the durations of faults are derived.
    pace,
    // The nodes use disks, so plans have power failures and disk faults.
    durable: true,
    // The number of disks that may lose synced data. A damaged replica abstains until it is repaired, so one such
    // replica is safe even beside f faulty ones, although it may block progress.
    frail: () => 1,
    settings: drawSettings,
    // The nodes are production members, so plans also have faults such as truncated files.
    runsMembers: true,
    operation: drawOperation,
    administration: pbftAdministration,
    // Some plans end with an outage of a minority, or with a slowdown of all disks.
    outages: true,
    // A slowdown of all disks must not depose the primary. That can be checked only in the few runs that have neither
    // faulty replicas nor admin operations (`errands`), so those runs always get a slowdown.
    needsSlowdown: ({ settings, errands }) =>
      errands.length === 0 && Object.keys((settings as PbftSettings).liars).length === 0,
    // Some plans have scripted faults, which are triggered by events.
    strikes: true,
    // Creates the run for a plan, on the simulator's `stage` (its machines and its clock). Admin operations need
    // `ConsentRun`, because PBFT changes its members only once a quorum of them has consented.
    play: (plan, stage) => {
      const honestReplicas = new Map<NodeId, ObservedPbft>()
      const tested = testedPbft(plan, honestReplicas, declareCheck(stage, blameCheckName), replicasOf(plan, stage))
      return plan.errands.length === 0
        ? new StoreRun(tested, plan, stage, judge, ExtraClients)
        : new ConsentRun(tested, plan, stage, judge, ExtraClients, honestReplicas)
    },
  }
}
