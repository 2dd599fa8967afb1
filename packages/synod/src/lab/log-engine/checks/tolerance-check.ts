import type { Membership, NodeId } from '../../../core/index.ts'
import { declareCheck, roundTripWithProgress } from '../../../simulator/index.ts'
import type { Check, RunContext, World } from '../../../simulator/index.ts'
import { Facts } from './facts.ts'
import { hasFault } from './has-fault.ts'
import { checkNames } from './store-checks.ts'
import { VoterFailures, type Inspected, type InspectedCluster } from './voter-failures.ts'

/**
 * Each member reports a "tolerance": the number of further failures that the cluster can survive. This class compares
 * those reports with what the simulated machines really do, in one "inspection" per election timeout:
 *
 * - The tolerance must not be too high. A member must not count a voter that has, for a long time, exchanged no
 *   messages with it, stored no entries or applied no entries.
 * - It must not be too low. Once all voters have been healthy for a long time, a member must count them all.
 *
 * To measure "a long time", an inspection notes what it sees in `Facts`. A fact's "age" is the number of inspections in
 * a row that have noted it.
 */
export class ToleranceCheck<Simulated extends Inspected> {
  /** Receives the violations. */
  private readonly check: Check
  private readonly world: World<Simulated>
  private readonly cluster: InspectedCluster
  /** Finds the voters that have failed so long ago that a member must have noticed. */
  private readonly failures: VoterFailures<Simulated>
  /** For each member, the facts that held at its latest inspection. */
  private readonly facts = new Map<NodeId, Facts>()

  constructor(stage: RunContext<Simulated>, cluster: InspectedCluster) {
    this.check = declareCheck(stage, checkNames.tolerance)
    this.world = stage.world
    this.cluster = cluster
    this.failures = new VoterFailures(stage.world, cluster)
  }

  /** Inspects all members now, and then once per election timeout. */
  run(): void {
    const { world, cluster } = this
    const honest = [...world.nodes.values()].filter(({ id }) => world.isUp(id) && !cluster.liars.has(id))

    this.failures.noteProgress(honest)
    for (const { id, member } of honest) {
      // A member that is paused, or has events queued, cannot notice a failure, so its report is not checked.
      if (member?.phase === 'running' && this.failures.canNotice(id)) this.inspect(id, member)
    }

    world.schedule.after(cluster.electionTimeout, () => this.run())
  }

  private inspect(id: NodeId, member: Simulated): void {
    // During a change of voters, the old ones (`outgoing`) count too. Only a voter's report is checked.
    const { membership } = member.status
    const voters = [...new Set([...membership.voters, ...membership.outgoing])]
    if (!voters.includes(id)) return

    const { tolerance, members } = member.health.view()
    // All facts start again at age 0 if any part of this context changes:
    // - `life`, which changes when the member restarts.
    // - The reported tolerance. A member counts a recovered voter again before that voter has caught up, and old facts
    //   about the voter would make the new report look wrong at once.
    // - The voters.
    const context = `${this.world.node(id).life} ${tolerance} ${voters.join()}`
    const facts = new Facts(context, this.facts.get(id))
    this.facts.set(id, facts)

    // Compute the actual tolerance. `failureOf` returns a text such as "is silent" for a failure that this member has
    // had time to notice, and otherwise undefined.
    const failures = new Map(voters.map((voter) => [voter, this.failures.failureOf(voter, id, facts)]))
    const actual = this.spareVoters(membership, (voter) => failures.get(voter) === undefined)
    const fail = (reasons: readonly string[]): void =>
      this.check.fail(`${id} reports a tolerance of ${tolerance} instead of ${actual}: ${reasons.join(', and ')}`)

    // Tell the simulator if the check is put to the test. That needs a failed voter, or no report could be too high.
    const withoutFailures = this.spareVoters(membership, () => true)
    if (actual < withoutFailures) this.check.markInForce()

    // `actual` is negative if the quorum is lost, and a report of 0 is then not too high.
    if (tolerance > Math.max(0, actual)) {
      const reasons = [...failures].flatMap(([voter, failure]) => (failure === undefined ? [] : `${voter} ${failure}`))
      fail(reasons)
    }

    // A report that is too low is a violation only if it stays so for long.
    const isTooLow = tolerance < actual && this.areHealthy(voters)
    if (!isTooLow) return
    const age = facts.noteAndAge('too low')
    if (age > this.failures.inspectionsToNotice)
      fail(members.map((peer) => `it regards ${peer.id} as ${peer.condition}`))
  }

  /** Whether these members have no fault, have caught up, and are connected by links that are not too slow. */
  private areHealthy(voters: readonly NodeId[]): boolean {
    const { world, cluster } = this
    // `roundTripWithProgress` is the longest round trip that Synod supports with this election timeout.
    if (world.bottlenecks.longestRoundTrip > roundTripWithProgress(cluster.electionTimeout)) return false

    return voters.every((id) => {
      const { member, disk } = world.node(id)
      const isFaulty = cluster.liars.has(id) || disk.isDamaged || hasFault(world, id, voters)
      // `committed` is the highest index that any honest member has applied.
      return !isFaulty && member?.applied === this.failures.committed
    })
  }

  /**
   * Returns how many working voters there are beyond a quorum. During a change of voters, both the new and the old ones
   * need a quorum, so the lower of their two numbers counts.
   */
  private spareVoters({ voters, outgoing }: Membership, works: (id: NodeId) => boolean): number {
    const halves = [voters, outgoing].filter(({ length }) => length > 0)
    return Math.min(...halves.map((half) => half.filter(works).length - this.cluster.faultModel.quorum(half.length)))
  }
}
