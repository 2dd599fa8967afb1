import { membersOf, type MembershipChange, type NodeId } from '../../core/index.ts'
import { writeConsent, type ChangeAnswer } from '../../member/index.ts'
import { quorumOf, type Durable, type Message } from '../../protocols/pbft/index.ts'
import type { Answer, Plan, RunContext } from '../../simulator/index.ts'
import type { HistoryJudge } from '../log-engine/checks/judge-history.ts'
import type { WatchesAndLocks } from '../log-engine/watches-and-locks/watches-and-locks.ts'
import { StoreRun } from '../log-engine/store/store-run.ts'
import { pace } from '../log-engine/store/store-workload.ts'
import type { StoreMember, TestedEngine } from '../log-engine/tested-engine.ts'
import type { RequestedChange } from './administration.ts'
import { canVerify, newestOf, possibleVoterSets, toleratesFaulty } from './member-changes.ts'
import type { ObservedPbft } from './observed-pbft.ts'
import { checkStoredHandover } from './stored-handover.ts'

// Membership changes in simulated PBFT runs. The primary is not trusted to change the membership, so an administrator
// asks each member to publish its consent, and the change takes effect once enough have. Consent does not expire, so a
// change may take effect long after it was requested.
//
// `newestOf` returns the state of the replica that has got furthest. In that state, `replicas` lists the current
// voters, and `configuration` counts the changes of voters.

/** How long the administrator waits for the members' responses. `pace` is the run's time scale, of one second. */
const administratorTimeout = 10 * pace

/** A simulated run of the store, extended by membership changes that need the members' consent. */
export class ConsentRun extends StoreRun<Message, Durable, ObservedPbft> {
  /** For each honest member, the object through which the checks read its state. */
  private readonly observers: ReadonlyMap<NodeId, ObservedPbft>
  /** The Byzantine members. */
  private readonly faulty: readonly NodeId[]
  /** The members whose removal was requested. Consent can take effect at any later time. */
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
   * Called by the simulator for each admin operation. Asks the voters for their consent, and reports through `answer`:
   *
   * - `rejected` if the administrator declines to ask, because a removal would be unsafe.
   * - `ok` once each member that was asked has responded or is down. The change need not be made by then.
   * - `unknown` after a timeout. This call also follows an `ok`, but the simulator counts only the first.
   */
  override administer(_: NodeId, operation: unknown, answer: (how: Answer) => void): void {
    // The node that the simulator has chosen is ignored, because the administrator asks the voters.
    const { world } = this.context
    const request = operation as RequestedChange
    const { change } = request
    const { replicas: voters } = newestOf(this.observers.values())

    if (change.type === 'remove') {
      if (!this.isSafeToRemove(change.id, voters)) {
        world.schedule.after(1, () => answer('rejected'))
        return
      }
      this.leaving.add(change.id)
    }

    // The base class's `quorumCheck` checks that no change leaves the cluster without a working quorum. It exists only
    // if the members share their health. It is never told of a response, because the change can still happen later.
    this.quorumCheck?.requested([change])

    const asked = this.votersToAsk(request, voters)
    let unanswered = asked.length
    const answered = (): void => {
      unanswered--
      if (unanswered === 0) answer('ok')
    }

    world.schedule.after(administratorTimeout, () => answer('unknown'))
    // The members are asked one millisecond apart.
    for (const [i, id] of asked.entries())
      world.schedule.after(i, () => this.askForConsent(id, change, voters, answered))
  }

  private votersToAsk({ few, isOneShort }: RequestedChange, voters: readonly NodeId[]): readonly NodeId[] {
    if (isOneShort === true) return voters.slice(0, quorumOf({ replicas: voters }) - 1)
    // Some requests go only to the first voter and to the faulty ones, which consent to everything.
    return few ? voters.filter((id, i) => i === 0 || this.faulty.includes(id)) : voters
  }

  /** A careful administrator does not remove so many honest voters that the faulty ones become too strong. */
  private isSafeToRemove(removed: NodeId, voters: readonly NodeId[]): boolean {
    const staying = voters.filter((id) => id !== removed && !this.leaving.has(id))
    return toleratesFaulty(staying, voters, this.faulty)
  }

  /** Asks one member for its consent. `answered` is called when it responds, or at once if it is down. */
  private askForConsent(id: NodeId, change: MembershipChange, voters: readonly NodeId[], answered: () => void): void {
    const { world } = this.context
    if (!world.isUp(id)) {
      answered()
      return
    }

    // `world.act` runs the call as an event on that member's simulated machine.
    const send = (request: MembershipChange, onOutcome: ChangeAnswer): void =>
      world.act(id, () => world.node(id).member?.change([request], onOutcome))

    // A member publishes its consent in its metadata (`contact`). Usually that is written directly, without any check.
    const membersShareHealth = this.quorumCheck !== undefined
    const checksHealth = change.type === 'remove' && membersShareHealth && !this.faulty.includes(id)
    if (!checksHealth) {
      send({ type: 'update', id, contact: writeConsent(change) }, answered)
      return
    }

    // An honest member that knows its peers' health is given a removal itself. It checks the health of the remaining
    // voters, and then consents.
    const removesVoter = voters.includes(change.id)
    const onOutcome: ChangeAnswer = (outcome) => {
      // An outcome with a membership acknowledges the removal. The administrator may now switch the removed voter off,
      // so the others must have the new configuration on disk.
      if (removesVoter && 'membership' in outcome)
        checkStoredHandover(this.context, this.observers, this.faulty, { removed: change.id, acknowledgedBy: id })
      answered()
    }
    send(change, onOutcome)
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
    const { membership } = newestOf(this.observers.values())
    // A joining member must become a voter even in an idle cluster, so the check's own writes wait for that.
    if (membership.joining.some((id) => core.includes(id))) return false

    const members = membersOf(membership)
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

    // The current voters, and the sets that can replace them without any further consent. Each must keep a quorum.
    const voterSets = possibleVoterSets(newest)
    const members = membersOf(newest.membership)
    // `takesPart` leaves out the members that are down, or have lost data and not recovered it yet.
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
