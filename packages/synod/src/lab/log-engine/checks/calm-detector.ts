import { isJoint, type Index, type Membership, type Milliseconds, type NodeId } from '../../../core/index.ts'
import type { Member } from '../../../member/index.ts'
import { roundTripWithProgress, type Plan, type SimulatedNode, type World } from '../../../simulator/index.ts'
import { hasFault } from './has-fault.ts'
import { clockJumpsAndResetsIn, longestDraw, transfersIn, type Period } from './plan-timing.ts'

/** What is read of a member. */
export type Sampled = SimulatedNode &
  Pick<Member<unknown, unknown, unknown>, 'status' | 'applied' | 'health' | 'leadership'>

/**
 * Tells whether a simulated cluster is "calm", which means that nothing could cause an election. All voters must be
 * healthy, caught up and fast, and none may have joined, left or restarted since the previous sample.
 *
 * The run's `plan` lists its faults, and the ranges from which the times of messages and disk syncs are drawn.
 */
export class CalmDetector<Simulated extends Sampled> {
  private readonly world: World<Simulated>
  private readonly electionTimeout: Milliseconds
  /**
   * The periods with connection resets, clock jumps or leadership transfers. These can cause an election, but they
   * leave no trace in a machine's state, so they are taken from the run's plan.
   */
  private readonly disturbances: readonly Period[]
  /** The longest time that a message and a disk sync take together, without faults or bottlenecks. */
  private readonly normalDelayMax: Milliseconds
  /** The commit index at the previous sample. A voter that has applied this much counts as caught up. */
  private previousCommitIndex: Index = 0
  /** The voters at the previous sample, from `describeVoters`. */
  private previousVoters = ''

  constructor(world: World<Simulated>, plan: Plan, electionTimeout: Milliseconds) {
    this.world = world
    this.electionTimeout = electionTimeout
    this.normalDelayMax = longestDraw(plan.latency) + longestDraw(plan.syncTime)
    this.disturbances = [...clockJumpsAndResetsIn(plan), ...transfersIn(plan)]
  }

  /** Takes a sample, and returns whether the cluster is calm. `newest` is the best-informed running member. */
  sample(newest: Simulated | undefined): boolean {
    const voters = newest === undefined ? '' : this.describeVoters(newest)
    const isCalm = newest !== undefined && voters === this.previousVoters && this.isCalm(newest.status.membership)
    this.previousVoters = voters
    this.previousCommitIndex = newest?.status.decided ?? 0
    return isCalm
  }

  /** Lists a member's voters as text, each with its `life`: a counter that a restart changes. */
  private describeVoters({ status }: Simulated): string {
    return status.membership.voters.map((id) => `${id} ${this.world.node(id).life}`).join()
  }

  private isCalm(membership: Membership): boolean {
    const { world, electionTimeout } = this
    // In a joint membership, the voters are still changing.
    if (isJoint(membership)) return false

    // A disturbance counts until one election timeout after its end, because the election may come that much later.
    const isDisturbed = this.disturbances.some(
      ({ at, for: duration }) => at <= world.now && world.now < at + duration + electionTimeout,
    )
    if (isDisturbed) return false

    // `bottlenecks` are the run's permanently slow links, disks and stores. A link can cause elections by itself if its
    // round trip is longer than Synod supports (`roundTripWithProgress`), which is 30% of the election timeout.
    if (world.bottlenecks.longestRoundTrip > roundTripWithProgress(electionTimeout)) return false

    return membership.voters.every((id) => this.isVoterCalm(id, membership.voters))
  }

  private isVoterCalm(id: NodeId, voters: readonly NodeId[]): boolean {
    const { world } = this
    const { member } = world.node(id)
    // Only current faults count: a member whose disk was damaged earlier is calm once it is healthy again.
    if (member === undefined || hasFault(world, id, voters)) return false

    // A slow voter can cause elections too. So estimate how long it needs to receive, sync and apply one entry, and
    // demand that this stays well below the election timeout. `applyTime` is for one step of the state machine, and an
    // entry may take several, so the estimate allows for four.
    const delay = this.normalDelayMax + world.bottlenecks.syncTime(id) + 4 * world.bottlenecks.applyTime(id)
    if (delay > this.electionTimeout / 3) return false

    // A member `declines` if it asks not to be the leader, for example because it cannot save snapshots.
    const isWillingToLead = member.health.condition === 'healthy' && !member.leadership.candidacy.declines
    return isWillingToLead && member.applied >= this.previousCommitIndex
  }
}
