import type { FaultModel, Index, Membership, Milliseconds, NodeId } from '../../../core/index.ts'
import type { Member } from '../../../member/index.ts'
import { declareCheck, roundTripWithProgress } from '../../../simulator/index.ts'
import type { Check, RunContext, SimulatedNode, World } from '../../../simulator/index.ts'
import { Facts } from './facts.ts'
import { hasFault } from './has-fault.ts'
import { checkNames } from './store-checks.ts'

/** What the check reads of a member. */
type Checked = SimulatedNode & Pick<Member<unknown, unknown, unknown>, 'status' | 'applied' | 'phase' | 'health'>

interface Cluster {
  readonly faultModel: FaultModel
  readonly electionTimeout: Milliseconds
  /** The Byzantine members, whose reports are not checked. */
  readonly liars: ReadonlySet<NodeId>
}

/** How many election timeouts a member may take to notice that a peer is silent, and to notice any other change. */
const timeoutsToNotice = { silence: 6, other: 12 }
/** How long network faults may delay the news of a change. */
const transitMax: Milliseconds = 4000

/**
 * Each member reports a "tolerance": the number of further failures that the cluster can survive. This class compares
 * those reports with what the simulated machines really do, in one "inspection" per election timeout:
 *
 * - The tolerance must not be too high. A member must not count a voter that has, for a long time, exchanged no
 *   messages with it, stored no entries or applied no entries.
 * - It must not be too low. Once all voters have been healthy for a long time, a member must count them all.
 *
 * To measure "a long time", an inspection describes what it sees as facts, such as "b has synced 17 times". If ten
 * inspections in a row see that same fact, then b has synced nothing for about ten election timeouts. `Facts` does this
 * counting, and calls the count the fact's "age".
 */
export class ToleranceCheck<Simulated extends Checked> {
  /** Receives the violations. */
  private readonly check: Check
  private readonly world: World<Simulated>
  private readonly cluster: Cluster
  /** For each member, the facts that held at its latest inspection. */
  private readonly facts = new Map<NodeId, Facts>()
  /** For each machine, its number of disk syncs, and the highest log index that those can have stored. */
  private readonly stored = new Map<NodeId, { readonly syncs: number; readonly index: Index }>()
  /** The highest index that any honest member has appended to its log. */
  private appended: Index = 0
  /** The highest index that any honest member has applied, which is certainly committed. */
  private committed: Index = 0

  constructor(stage: RunContext<Simulated>, cluster: Cluster) {
    this.check = declareCheck(stage, checkNames.tolerance)
    this.world = stage.world
    this.cluster = cluster
  }

  /** Inspects all members now, and then once per election timeout. */
  run(): void {
    const { world, cluster } = this
    const honest = [...world.nodes.values()].filter(({ id }) => world.isUp(id) && !cluster.liars.has(id))

    for (const { member } of honest) {
      this.appended = Math.max(this.appended, member?.status.lastIndex ?? 0)
      this.committed = Math.max(this.committed, member?.applied ?? 0)
    }

    // A sync since the last inspection can have stored at most what has been appended by now.
    for (const { id, syncs } of honest) {
      const hasSynced = this.stored.get(id)?.syncs !== syncs
      if (hasSynced) this.stored.set(id, { syncs, index: this.appended })
    }

    for (const { id, member } of honest) {
      if (member?.phase === 'running' && this.isIdle(id)) this.inspect(id, member)
    }

    world.schedule.after(cluster.electionTimeout, () => this.run())
  }

  /**
   * Whether a member is up to date with its events. One that is paused, or has events queued, cannot notice anything.
   */
  private isIdle(id: NodeId): boolean {
    const { stalled, waiting } = this.world.node(id)
    return !stalled && waiting.length === 0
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

    // Compute the actual tolerance, from the failures that the member has had time to notice.
    const failures = new Map(voters.map((voter) => [voter, this.failureOf(voter, id, facts)]))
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
    if (age > this.inspectionsToNotice) fail(members.map((peer) => `it regards ${peer.id} as ${peer.condition}`))
  }

  /** The number of inspections within which a member must notice a change other than silence. */
  private get inspectionsToNotice(): number {
    return timeoutsToNotice.other + transitMax / this.cluster.electionTimeout
  }

  /** Returns why `observer` must not count the voter `id`, or undefined if it cannot have noticed a reason yet. */
  private failureOf(id: NodeId, observer: NodeId, facts: Facts): string | undefined {
    const { member, life, syncs, received } = this.world.node(id)
    // `received` counts a machine's messages from each peer. If the count stands still, that peer has sent nothing.
    const framesHeard = this.world.node(observer).received.get(id)
    const isPeer = id !== observer
    if (isPeer && facts.noteAndAge(`${id} sent ${framesHeard}`) > timeoutsToNotice.silence) return 'is silent'

    // The remaining failures are visible only through the voter's own reports. A Byzantine voter may lie in those.
    if (member === undefined || this.cluster.liars.has(id)) return undefined

    // These facts age only while the voter is able to notice and report them.
    const hasLongBeenTrue = (fact: string): boolean =>
      facts.noteAndAge(`${id} ${life} ${fact}`, this.isIdle(id)) > this.inspectionsToNotice
    if (isPeer && hasLongBeenTrue(`received ${received.get(observer)}`)) return `receives nothing from ${observer}`

    const lacksCommittedEntries = (this.stored.get(id)?.index ?? 0) < this.committed
    if (lacksCommittedEntries && hasLongBeenTrue(`synced ${syncs}`)) return 'stores no entries'

    // If all disks are slow, an election takes many timeouts. Even a healthy voter applies nothing during that time.
    if (this.areAllDisksSlow()) return undefined
    if (member.applied < this.committed && hasLongBeenTrue(`applied ${member.applied}`)) return 'applies no entries'
    return undefined
  }

  /** Whether a sync takes longer than an election timeout on every machine, as in the last phase of some runs. */
  private areAllDisksSlow(): boolean {
    const machines = [...this.world.nodes.values()]
    return machines.every(({ disk }) => (disk.faults.syncTime ?? 0) > this.cluster.electionTimeout)
  }

  /** Whether these members have no fault, have caught up, and are connected by links that are not too slow. */
  private areHealthy(voters: readonly NodeId[]): boolean {
    const { world, cluster } = this
    if (world.bottlenecks.longestRoundTrip > roundTripWithProgress(cluster.electionTimeout)) return false

    return voters.every((id) => {
      const { member, disk } = world.node(id)
      const isFaulty = cluster.liars.has(id) || disk.isDamaged || hasFault(world, id, voters)
      return !isFaulty && member?.applied === this.committed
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
