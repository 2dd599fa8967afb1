import { memberPbftOptions, pbftEngine } from '../../assembly/index.ts'
import { choose, overlay, present, type NodeId, type RandomState } from '../../core/index.ts'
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
import { memberSettings, withHostOptions } from '../log-engine/store/member-settings.ts'
import type { WatchesAndLocks } from '../log-engine/watches-and-locks/watches-and-locks.ts'
import { StoreRun } from '../log-engine/store/store-run.ts'
import { drawOperation, pace } from '../log-engine/store/store-workload.ts'
import type { StoreMember, StoreSettings, TestedEngine } from '../log-engine/tested-engine.ts'
import { attacks, liarsMax, type Attack } from './attacks.ts'
import { BlameCheck, blameCheckName } from './blame-check.ts'
import { ConsentRun, newestOf, pbftAdministration } from './member-changes.ts'
import { ObservedPbft } from './observed-pbft.ts'
import { reportCoversCommits } from './read-invariants.ts'
import { pbftSituations } from './situations.ts'

// PBFT as a `Subject`: the description from which the simulator draws a plan for each seed, and runs it.

/** The randomly generated settings for PBFT and its members, which are stored in the plan. */
export interface PbftSettings extends StoreSettings {
  readonly pbft: Partial<PbftOptions>
  /** The faulty replicas and their attacks. More than f of them can violate the guarantees. */
  readonly liars: Readonly<Record<NodeId, Attack>>
}

/**
 * Describes PBFT for one run, with its own table of simulated signatures. As the run creates each honest replica's
 * observer, it is added to `replicas`. `blame` is the check that `BlameCheck` reports to.
 */
function testedPbft(
  plan: Plan,
  replicas: Map<NodeId, ObservedPbft>,
  blame: Check,
): TestedEngine<Message, Durable, ObservedPbft> {
  const signatures = new VirtualSignatures()
  const { liars } = plan.settings as PbftSettings
  const hasTooManyLiars = Object.keys(liars).length > liarsMax(plan.nodes)

  return {
    engine: pbftEngine,
    // With more than f faulty replicas nothing is guaranteed. Check only client-visible behavior, and that the views
    // stay together.
    invariants: hasTooManyLiars ? [viewsStayTogether] : [...pbftInvariants, reportCoversCommits],
    situations: pbftSituations,
    membershipSituations: [],
    electorate: ({ state }) => ({ voters: state.replicas, outgoing: [] }),
    liars: Object.keys(liars),
    observe: (id, settings) => {
      const { member, pbft } = settings as PbftSettings
      const { fastFailover } = { ...defaultMemberOptions, ...member }
      // The releases that wrote replay files of versions 2 and 3 (`fromVersion`) blamed the primary even for requests
      // that it was never sent. Those files need that behavior, so `BlameCheck` does not apply to them.
      const blamesUnforwarded = plan.fromVersion !== undefined
      const options = { ...memberPbftOptions, fastFailover: fastFailover === true, blamesUnforwarded, ...pbft }

      // Returns the voters that a joining replica is told about. An initial member needs none.
      const votersNow = (): readonly NodeId[] => {
        if (plan.nodes.includes(id)) return []
        const { replicas: voters } = newestOf(replicas.values())
        // The initial members may not have connected yet.
        return voters.length === 0 ? plan.nodes : voters
      }

      const replica = new ObservedPbft(id, options, signatures, liars[id], votersNow)
      if (liars[id] !== undefined) return replica

      replicas.set(id, replica)
      if (blamesUnforwarded) return replica

      // Wrap each engine that the replica creates in a new check.
      const engine: ObservedPbft['engine'] = (env, count) =>
        new BlameCheck(blame).watch(env, (watched) => replica.engine(watched, count))
      return overlay(replica, { engine })
    },
  }
}

/**
 * The replicated store over PBFT, with the production classes from the journal to the store. The caller supplies the
 * history checker, and `ExtraClients` for plans with `watchesAndLocks`, so that the playground can load both on demand.
 */
export function pbftJudgedBy(
  judge: HistoryJudge,
  ExtraClients?: typeof WatchesAndLocks,
): Subject<StoreMember<Message, Durable>, ObservedPbft> {
  return {
    name: 'pbft',
    // A cluster size is drawn as often as it is listed.
    sizes: [4, 4, 4, 5, 6, 7],
    pace,
    durable: true,
    // One disk may lose data. A damaged replica abstains until it is repaired. Together with f faulty replicas that is
    // safe, but may block progress.
    frail: () => 1,
    settings: drawSettings,
    runsMembers: true,
    operation: drawOperation,
    administration: pbftAdministration,
    outages: true,
    // The primary must survive a slowdown of all disks only in runs without Byzantine replicas and admin operations
    // (`errands`). Those runs therefore always get a slowdown.
    needsSlowdown: ({ settings, errands }) =>
      errands.length === 0 && Object.keys((settings as PbftSettings).liars).length === 0,
    strikes: true,
    // Creates the run for a plan. Admin operations need `ConsentRun`, because PBFT changes its members by consent.
    play: (plan, stage) => {
      const replicas = new Map<NodeId, ObservedPbft>()
      const tested = testedPbft(plan, replicas, declareCheck(stage, blameCheckName))
      return plan.errands.length === 0
        ? new StoreRun(tested, plan, stage, judge, ExtraClients)
        : new ConsentRun(tested, plan, stage, judge, ExtraClients, replicas)
    },
  }
}

/** Only `withhold` makes a faulty member act as a client throughout a run, so it is drawn more often. */
const weightedAttacks = [...attacks, 'withhold', 'withhold'] as const

function drawSettings(stream: RandomState, nodes: readonly NodeId[]): PbftSettings {
  const drawOneOf = <T>(choices: readonly [T, ...T[]]): T => choices[choose(stream, choices.length)] ?? choices[0]
  const checkpointInterval = drawOneOf([1, 2, 5, 16])

  // Up to f consecutive nodes are faulty.
  const liarCount = choose(stream, liarsMax(nodes) + 1)
  const first = choose(stream, nodes.length)
  const liars: Record<NodeId, Attack> = {}
  for (let i = 0; i < liarCount; i++) {
    const id = present(nodes[(first + i) % nodes.length], 'the index is within the nodes')
    liars[id] = drawOneOf(weightedAttacks)
  }

  const snapshotInterval = drawOneOf([10, 40, 200, 100_000])
  const drawn = {
    pbft: {
      checkpointInterval,
      window: checkpointInterval * drawOneOf([2, 3, 4]),
      viewChangeTimeout: pace / 2,
      viewChangeTimeoutMax: 4 * pace,
      statusInterval: pace / 10,
      commitDelay: drawOneOf([0, 5, pace / 20]),
      maxMessageBytes: drawOneOf([64, 1024, 65_536]),
      snapshotInterval,
      snapshotBytes: drawOneOf([4096, 1024 * 1024]),
    },
    member: memberSettings({
      electionTimeoutMin: pace,
      entries: snapshotInterval,
      keepEntries: drawOneOf([5, 20, 1000]),
      segmentBytes: drawOneOf([2, 4, 16]) * 64 * 1024,
      chunkBytes: drawOneOf([256, 1024, 65_536]),
    }),
    liars,
  }
  const extraClients = choose(stream, 10) === 0 ? { watchesAndLocks: true } : {}
  return { ...drawn, ...extraClients, member: withHostOptions(stream, drawn.member, { isByzantine: true }) }
}
