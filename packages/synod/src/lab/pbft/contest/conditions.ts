import type { MembershipChange, NodeId, RandomState } from '../../../core/index.ts'
import { defaultPbftOptions, type PbftOptions, type SingleMessage } from '../../../protocols/pbft/index.ts'
import { chance, pick, shuffled, within } from '../../../simulator/index.ts'
import { nodeNames } from '../../simulation/node-names.ts'
import { faultsAmong } from './configuration.ts'
import { consentIn } from './consents.ts'

/** The cluster of a contest. */
export interface Setup {
  readonly voters: readonly NodeId[]
  readonly options: PbftOptions
  /** The changes to which the members consent, one after another. Some may be impossible. */
  readonly changes: readonly MembershipChange[]
  /** No configuration has more of them among its voters than it tolerates. */
  readonly faulty: readonly NodeId[]
  /** The honest replicas whose disks may lose records. */
  readonly frail: readonly NodeId[]
}

/** What stays the same throughout one contest. Each contest has its own mix, so that no fault always hides another. */
export interface Conditions extends Setup {
  /** Whether the changes are made before the faults begin, so that the cluster has former members by then. */
  readonly changesFirst: boolean
  /** Whether the honest replicas with sound disks are always a quorum. If not, only safety is checked. */
  readonly mustRecover: boolean
  /** The probability that the forger acts, for each message that is delivered. */
  readonly forging: number
  /** The faulty replicas' engines send no messages of these types to the `neglected` replicas. */
  readonly withheld: readonly MessageType[]
  readonly neglected: readonly NodeId[]
  /** Whether the faulty replicas ignore the requests of all others. */
  readonly isCensoring: boolean
  /** In a duel, no commit arrives until the faults end, so one view after another competes for the same numbers. */
  readonly isDuel: boolean
  /** Whether the replicas are far enough apart to pipeline their requests. */
  readonly isDistant: boolean
  /** Whether requests are large enough to wait for a busy link. A faulty replica's links are always busy. */
  readonly hasLargeRequests: boolean
  readonly rounds: number
  /** The probability that a round has no network faults, so that the log grows. */
  readonly calm: number
  /** The probabilities that a round has crashes, and that it ends with a view change. */
  readonly crashing: number
  readonly deposing: number
}

/** Large enough to wait for a busy link. */
export const bulkRequestBytes = 5000

export type MessageType = SingleMessage['type']

/** The types of message that a fault may single out. Each is listed as often as it should be drawn. */
export const singledOutTypes: readonly MessageType[] = [
  'request',
  'prePrepare',
  'prepare',
  'prepare',
  'commit',
  'commit',
  'commit',
  'checkpoint',
  'checkpoint',
  'viewChange',
  'newView',
  'status',
  'stabilized',
  'entries',
  'tellCommitted',
  'vouch',
]

export function drawConditions(random: RandomState): Conditions {
  const hasChanges = chance(random, 0.35)
  const changesFirst = hasChanges && chance(random, 0.45)
  const size = pick(random, hasChanges ? [4, 5, 5, 5, 6, 6] : [4, 4, 4, 4, 4, 4, 4, 5, 6, 7])
  const voters = nodeNames(size)
  const changes = hasChanges ? drawChanges(random, voters) : []
  const isDuel = !hasChanges && chance(random, 0.4)
  const withholding = pick(random, [0, 0.2, 0.6])

  return {
    voters,
    options: drawOptions(random),
    changes,
    changesFirst,
    ...drawFaults(random, voters, changes),
    forging: pick(random, [0.02, 0.08, 0.2]),
    withheld: [...new Set(singledOutTypes)].filter(() => chance(random, withholding)),
    neglected: shuffled(random, voters).slice(0, chance(random, 0.4) ? 1 : within(random, 1, size)),
    isCensoring: chance(random, 0.2),
    isDuel,
    isDistant: chance(random, 0.3),
    hasLargeRequests: chance(random, 0.3),
    rounds: within(random, 3, hasChanges && !changesFirst ? 16 : 12),
    calm: isDuel ? 0 : pick(random, hasChanges ? [0.3, 0.7] : [0, 0.2, 0.6]),
    crashing: pick(random, [0, 0.2, 0.6]),
    deposing: isDuel ? 0.9 : pick(random, hasChanges ? [0, 0.1, 0.3] : [0, 0.2, 0.6]),
  }
}

/** Tiny intervals, so that a dozen requests pass several checkpoints and snapshots. */
function drawOptions(random: RandomState): PbftOptions {
  const checkpointInterval = pick(random, [1, 2, 2, 4])
  return {
    ...defaultPbftOptions,
    instance: 'contest',
    checkpointInterval,
    window: checkpointInterval * pick(random, [2, 2, 3]),
    snapshotInterval: checkpointInterval * pick(random, [1, 2, 4, 100]),
    viewChangeTimeout: 500,
    viewChangeTimeoutMax: 1000,
    statusInterval: 100,
    commitDelay: pick(random, [0, 10]),
    maxMessageBytes: pick(random, [1, 100_000]),
    fastFailover: chance(random, 0.5),
    consentIn,
  }
}

/** The nodes that a change may add. Their names sort before and after the others, which shifts the primaries. */
const newcomers = ['A', 'x']

function drawChanges(random: RandomState, voters: readonly NodeId[]): MembershipChange[] {
  const removal = (id: NodeId): MembershipChange => ({ type: 'remove', id })
  const [first = '', second = ''] = shuffled(random, voters)
  const id = pick(random, newcomers)
  const addition: MembershipChange = { type: 'addVoter', id, contact: '' }
  const learner: MembershipChange = { type: 'addLearner', id, contact: '' }

  return pick(random, [
    [addition],
    [addition, removal(first)],
    [removal(first)],
    [removal(first), removal(second)],
    [removal(first), removal(second)],
    [removal(first), addition],
    [learner, { type: 'promote', id }],
    [learner, removal(id), addition],
  ])
}

function drawFaults(
  random: RandomState,
  voters: readonly NodeId[],
  changes: readonly MembershipChange[],
): Pick<Conditions, 'faulty' | 'frail' | 'mustRecover'> {
  const removals = changes.filter(({ type, id }) => type === 'remove' && voters.includes(id))
  const tolerated = Math.max(1, faultsAmong(voters.length - removals.length))

  const frailCount = chance(random, 0.3) ? 1 : 0
  const faultyCount = tolerated - (chance(random, frailCount > 0 ? 0.5 : 0.1) ? 1 : 0)
  // The first primary is faulty more often than the others, because many contests never get beyond a few views.
  const first = voters.slice(0, chance(random, 0.25) ? 1 : 0)
  const mixed = [...new Set([...first, ...shuffled(random, voters)])]

  // A learner that never votes may be faulty besides.
  const isPromoted = changes.some(({ type }) => type === 'promote')
  const learners = changes.flatMap(({ type, id }) => (type === 'addLearner' && !isPromoted ? [id] : []))
  return {
    faulty: [...mixed.slice(0, faultyCount), ...learners.filter(() => chance(random, 0.5))],
    frail: mixed.slice(faultyCount, faultyCount + frailCount),
    mustRecover: faultyCount + frailCount <= tolerated,
  }
}
