import { choose, membersOf, present, type MembershipChange, type NodeId, type RandomState } from '../../core/index.ts'
import { writeConsent, type ChangeAnswer } from '../../member/index.ts'
import { faultsOf, quorumOf, type Durable, type Message, type PbftState } from '../../protocols/pbft/index.ts'
import type { Administration, AdminOperation, Answer, Plan, RunContext } from '../../simulator/index.ts'
import type { HistoryJudge } from '../log-engine/checks/judge-history.ts'
import type { WatchesAndLocks } from '../log-engine/watches-and-locks/watches-and-locks.ts'
import { StoreRun } from '../log-engine/store/store-run.ts'
import { pace } from '../log-engine/store/store-workload.ts'
import type { StoreMember, TestedEngine } from '../log-engine/tested-engine.ts'
import type { ObservedPbft } from './observed-pbft.ts'
import { checkStoredHandover } from './stored-handover.ts'

// Membership changes in simulated PBFT runs. The primary is not trusted to change the membership, so an administrator
// asks each member to publish its consent, and the change takes effect once enough have. Consent does not expire, so a
// change may take effect long after it was requested.
//
// A "configuration" is one set of voters, and configurations are numbered in order. In a `PbftState`, the field
// `replicas` lists the voters of the current configuration. PBFT tolerates f faulty voters out of 3f + 1.

const addedNodesMax = 6

/**
 * A change that an administrator requests from all voters. If `few` is true, only the first voter and the faulty ones
 * are asked.
 */
interface RequestedChange {
  readonly change: MembershipChange
  readonly few: boolean
}

/** Adds and removes members while other faults are being injected. */
export const pbftAdministration: Administration = {
  // Draws one change for each of the given times. `drawChange` appends the nodes that it adds to `allNodes`.
  draw: (stream, times, { nodes }) => {
    const allNodes = [...nodes]
    return times.map((at) => drawChange(stream, at, allNodes, allNodes.length - nodes.length))
  },
  describe: (operation) => {
    const { change, few } = operation as RequestedChange
    return `${few ? 'a few' : 'all'} consent: ${change.type} ${change.id}`
  },
}

/**
 * Draws the addition or removal of a member. `allNodes` lists all nodes so far, of which `addedCount` were added after
 * the start. A newly added node is appended to it.
 */
function drawChange(stream: RandomState, at: number, allNodes: NodeId[], addedCount: number): AdminOperation {
  const few = choose(stream, 5) === 0
  const nodes = [...allNodes]
  const existing = present(allNodes[choose(stream, allNodes.length)], 'a cluster has nodes')
  // The delay before a new machine starts. One in ten never does.
  const startDelay = choose(stream, 10) === 0 ? null : choose(stream, pace)

  if (addedCount >= addedNodesMax || choose(stream, 2) === 0) {
    const removal = { type: 'remove', id: existing }
    return { at, nodes, type: 'remove', newcomers: [], operation: { change: removal, few } }
  }

  const id = `n${addedCount + 1}`
  allNodes.push(id)
  const type = choose(stream, 4) === 0 ? 'addLearner' : 'addVoter'
  // `contact` is a member's metadata. This one has only its format version.
  const change = { type, id, contact: '{"v":1}' }
  return { at, nodes, type, newcomers: [{ id, after: startDelay }], operation: { change, few } }
}

/** A simulated run of the store, extended by membership changes that need the members' consent. */
export class ConsentRun extends StoreRun<Message, Durable, ObservedPbft> {
  /** For each honest member, the object through which the checks read its state. */
  private readonly observers: ReadonlyMap<NodeId, ObservedPbft>
  private readonly faulty: readonly NodeId[]
  /** Members whose removal was requested. Consent can take effect at any later time. */
  private readonly leaving = new Set<NodeId>()
  private readonly context: RunContext<StoreMember<Message, Durable>>

  constructor(
    tested: TestedEngine<Message, Durable, ObservedPbft>,
    plan: Plan,
    context: RunContext<StoreMember<Message, Durable>>,
    judge: HistoryJudge,
    ExtraClients: typeof WatchesAndLocks | undefined,
    observers: ReadonlyMap<NodeId, ObservedPbft>,
  ) {
    super(tested, plan, context, judge, ExtraClients)
    this.observers = observers
    this.faulty = tested.liars ?? []
    this.context = context
  }

  /**
   * Asks the members for their consent. The response `ok` means that all have responded, not that the change is made.
   */
  override administer(_: NodeId, operation: unknown, answer: (how: Answer) => void): void {
    const { world } = this.context
    const { change, few } = operation as RequestedChange
    const { replicas: voters } = newestOf(this.observers.values())

    // A careful administrator does not remove so many honest voters that the faulty ones become too strong.
    if (change.type === 'remove') {
      const staying = voters.filter((id) => id !== change.id && !this.leaving.has(id))
      if (!toleratesFaulty(staying, voters, this.faulty)) {
        world.schedule.after(1, () => answer('rejected'))
        return
      }
      this.leaving.add(change.id)
    }

    // Tell the check that no change may leave the cluster without a quorum. It is never told of a response, because
    // the change can still take effect afterwards.
    this.quorumCheck?.requested([change])

    // Faulty members consent to everything, so they are asked even when only a few are.
    const asked = few ? voters.filter((id, i) => i === 0 || this.faulty.includes(id)) : voters

    let unanswered = asked.length
    const answered = (): void => {
      unanswered--
      if (unanswered === 0) answer('ok')
    }

    // If some member never responds, the administrator times out. The members are asked one millisecond apart.
    world.schedule.after(10 * pace, () => answer('unknown'))
    for (const [i, id] of asked.entries())
      world.schedule.after(i, () => this.askForConsent(id, change, voters, answered))
  }

  /** Asks one member for its consent. `answered` is called when it responds, or at once if it is down. */
  private askForConsent(id: NodeId, change: MembershipChange, voters: readonly NodeId[], answered: () => void): void {
    const { world } = this.context
    if (!world.isUp(id)) {
      answered()
      return
    }

    // There are two ways to consent:
    //
    // - For a removal, an honest member is given the change itself. It checks the health of the remaining voters, and
    //   then consents. This works only if the members share their health with each other.
    // - In all other cases, the consent is written directly to the member's metadata, without any check.
    const membersShareHealth = this.quorumCheck !== undefined
    const checksHealth = change.type === 'remove' && membersShareHealth && !this.faulty.includes(id)
    const directConsent = { type: 'update', id, contact: writeConsent(change) } as const

    const removesVoter = checksHealth && voters.includes(change.id)
    const onOutcome: ChangeAnswer = (outcome) => {
      // An outcome with a membership acknowledges the removal. The administrator may now switch the removed voter off,
      // so the others must have the new configuration on disk.
      if (removesVoter && 'membership' in outcome)
        checkStoredHandover(this.context, this.observers, this.faulty, { removed: change.id, acknowledgedBy: id })
      answered()
    }
    world.act(id, () => world.node(id).member?.change([checksHealth ? change : directConsent], onOutcome))
  }

  /** An honest member may halt as removed only if the newest membership no longer lists it. */
  override mayHalt(id: NodeId, code: string): boolean {
    if (code !== 'removed' || this.faulty.includes(id)) return super.mayHalt(id, code)
    return !membersOf(newestOf(this.observers.values()).membership).includes(id)
  }

  /**
   * Whether the `core`, the members that must make progress after the faults, has done so. A learner may be removed
   * after the core was chosen, so members that have left since then are ignored.
   */
  override settled(core: readonly NodeId[]): boolean {
    const members = membersOf(newestOf(this.observers.values()).membership)
    return super.settled(core.filter((id) => members.includes(id)))
  }

  /**
   * Chooses the members that must make progress after the faults: all candidates that are running and can catch up.
   * Returns undefined if progress cannot be demanded, because too few of them are honest to form a quorum.
   */
  override core(candidates: readonly NodeId[]): readonly NodeId[] | undefined {
    const newest = newestOf(this.observers.values())
    // There are no voters until the initial members have connected.
    if (newest.replicas.length === 0) return undefined

    const voterSets = possibleVoterSets(newest)
    const members = membersOf(newest.membership)
    const running = candidates.filter((id) => members.includes(id) && this.takesPart(id))
    const honestRunning = running.filter((id) => !this.faulty.includes(id))

    // A member in an earlier configuration can catch up only if enough of the voters that it knows can attest to a
    // snapshot. Faulty members have no observer, and so no state here. They are always included.
    const core = running.filter((id) => {
      const state = this.observers.get(id)?.state
      if (state === undefined || state.configuration === newest.configuration) return true
      return canVerify(id, state.replicas, honestRunning)
    })

    const honest = new Set(core.filter((id) => !this.faulty.includes(id)))
    const hasHonestQuorum = (voterSet: readonly NodeId[]): boolean =>
      voterSet.filter((id) => honest.has(id)).length >= quorumOf({ replicas: voterSet })

    return voterSets.every(hasHonestQuorum) ? core : undefined
  }
}

/** The current voters, and the sets of voters that can replace them without any further consent. */
function possibleVoterSets({ replicas: voters, next, membership, lastExecuted }: PbftState): (readonly NodeId[])[] {
  // `next` is a membership that has been agreed on, but is not in force yet.
  const nextVoters = next?.voters ?? voters
  // A joining member becomes a voter once a request of its own has been executed.
  const readyToVote = membership.joining.filter((id) => (lastExecuted[id] ?? 0) > 0)
  return [voters, nextVoters, [...nextVoters, ...readyToVote]]
}

/**
 * Whether a member that has missed a membership change can still verify a snapshot. It needs f + 1 of the voters that
 * it knows to be honest and running, and must be replaced if fewer remain. A joining member knows no voters yet, and
 * always counts as able.
 */
export function canVerify(self: NodeId, knownVoters: readonly NodeId[], honestRunning: readonly NodeId[]): boolean {
  const remaining = knownVoters.filter((id) => id !== self && honestRunning.includes(id))
  return knownVoters.length === 0 || remaining.length > faultsOf({ replicas: knownVoters })
}

/**
 * Whether enough honest voters are `staying` after a removal: more than twice as many as there are faulty ones among
 * the present `voters`. An administrator who removes more violates PBFT's assumption. With one faulty voter, any
 * removal may be requested, because the engine itself refuses to go below four voters.
 */
export function toleratesFaulty(
  staying: readonly NodeId[],
  voters: readonly NodeId[],
  faulty: readonly NodeId[],
): boolean {
  const faultyCount = voters.filter((id) => faulty.includes(id)).length
  return faultyCount <= 1 || staying.filter((id) => !faulty.includes(id)).length > 2 * faultyCount
}

/** The state of the replica that has executed the most. Ties go to the later configuration. */
export function newestOf(nodes: Iterable<{ readonly state: PbftState }>): PbftState {
  let newest: PbftState | undefined
  for (const { state } of nodes) if (newest === undefined || isLater(state, newest)) newest = state
  if (newest === undefined) throw new Error('no replica has started')
  return newest
}

function isLater(a: PbftState, b: PbftState): boolean {
  if (executedBy(a) === executedBy(b)) return a.configuration > b.configuration
  return executedBy(a) > executedBy(b)
}

/** Returns the last executed sequence number, or -1 for a replica that has no membership yet. */
function executedBy({ compacted, log, membership }: PbftState): number {
  return membership.voters.length === 0 ? -1 : compacted + log.length
}
