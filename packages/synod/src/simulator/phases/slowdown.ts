import type { Milliseconds, NodeId } from '../../core/index.ts'
import { declareCheck, type Check, type CheckContext } from '../check.ts'
import { between } from '../plan/draws.ts'
import type { Slowdown } from '../plan/faults.ts'
import { slowdownText } from '../plan/plan-text.ts'
import type { SimulatedNode } from '../simulated-node.ts'
import type { Service } from './service.ts'
import type { SubjectRun } from '../subject-run.ts'
import type { World } from '../world.ts'

type SlowdownChecks = Readonly<Record<'progress' | 'leader', Check>>

/**
 * Declares the two checks of `runSlowdown`, which is a final phase of some simulated runs. A check's `markInForce`
 * records that the run got far enough for the check to fail if there were a bug.
 */
export function declareSlowdownChecks(context: CheckContext): SlowdownChecks {
  return {
    progress: declareCheck(context, 'a cluster of slow disks serves'),
    leader: declareCheck(context, 'a cluster of slow disks keeps its leader'),
  }
}

/** What the slowdown needs from its run. */
export interface SlowdownContext<Simulated extends SimulatedNode> {
  readonly world: World<Simulated>
  /** The system under test. `waitsFor(id)` describes what a member is waiting for, for error messages. */
  readonly subjectRun: Pick<SubjectRun<Simulated, unknown>, 'service' | 'waitsFor'>
  /** How slow the disks become, and whether the leader then crashes. */
  readonly slowdown: Slowdown
  /** The time scale, which is close to the election timeout. */
  readonly pace: Milliseconds
  /** The time that the run allows a healed cluster for making progress. The time limits here derive from it. */
  readonly patience: Milliseconds
  /** Runs the world for `duration`, or until `done` returns true after an event. Returns whether `done` ended it. */
  advance(duration: Milliseconds, done: () => boolean): boolean
  readonly checks: SlowdownChecks
}

/** Each client must have this many writes acknowledged, before the leader's crash and after it. */
const writesRequired = 3

/** The syncs that a client may have to wait for between two acknowledgements, which includes repeated elections. */
const syncsPerWriteMax = 25

/**
 * Checks a healthy cluster in which the disks of all members become slow at once, as shared storage does. No member is
 * better than another, so the cluster must keep its leader and go on serving. If that leader then crashes, the others
 * must elect one although their disks are still slow.
 */
export function runSlowdown<Simulated extends SimulatedNode>(context: SlowdownContext<Simulated>): void {
  const { subjectRun, patience } = context
  // First, let some time pass unconditionally, so that members that were cut off or down can reconnect.
  context.advance(patience / 4, () => false)

  // Then wait until the cluster has settled. A `Service` is the cluster as its clients see it at one moment. The
  // callback fetches a new one after each event, so if `advance` returns true, `service` is the settled cluster.
  let service: Service | undefined
  const refreshAndCheckService = (): boolean => {
    service = subjectRun.service?.()
    return service !== undefined && isSettled(service)
  }
  const hasSettled = context.advance(patience / 2, refreshAndCheckService)

  // The slowdown is skipped if the cluster does not settle.
  if (!hasSettled || service === undefined) return
  // It is also skipped if the run's other delays are already so long that they leave no time for slow disks.
  if (service.hasTimeToSpare === false) return

  new SlowCluster(context, service).run()
}

/**
 * Whether there is a leader and a quorum, and all members are healthy and have applied the same entries. `spare` is the
 * number of members beyond a quorum.
 */
function isSettled(service: Service): boolean {
  const { members, leader, spare } = service
  if (leader === undefined || !members.includes(leader) || spare < 0) return false

  const isHealthy = members.every((id) => service.hasLeader(id) && service.problem(id) === undefined)
  return isHealthy && new Set(members.map((id) => service.applied(id))).size === 1
}

/** One slowdown: it keeps all disks slow while a client writes at each member, and may then crash the leader. */
class SlowCluster<Simulated extends SimulatedNode> {
  private readonly context: SlowdownContext<Simulated>
  /** The cluster as its clients see it. Its `leader` is the one from before the slowdown. */
  private readonly service: Service
  /** The members at which clients write. */
  private members: readonly NodeId[]
  /** The number of writes that each member has acknowledged since `awaitWrites` was last called. */
  private acknowledged = new Map<NodeId, number>()
  private isOver = false

  constructor(context: SlowdownContext<Simulated>, service: Service) {
    this.context = context
    this.service = service
    this.members = service.members
  }

  run(): void {
    const { world, slowdown } = this.context
    const { leader, spare } = this.service
    this.keepDisksSlow()
    for (const id of this.members) this.keepWriting(id)

    const hasServed = this.awaitWrites(() => this.checkSameLeader())
    const canLoseLeader = spare > 0 && leader !== undefined
    if (hasServed && slowdown.crashesLeader && canLoseLeader) this.checkFailover(leader)

    this.isOver = true
    for (const { disk } of world.nodes.values()) disk.faults.syncTime = undefined
  }

  /** Crashes the leader, checks that the other members serve writes again, and restarts it. */
  private checkFailover(leader: NodeId): void {
    const { world } = this.context
    this.members = this.members.filter((id) => id !== leader)
    world.kill(leader)
    // The leader must change now, so there is nothing to check after each event.
    this.awaitWrites(() => undefined)
    world.start(leader)
  }

  /**
   * Keeps changing each disk's sync time, within 80 to 100 % of the slowdown's. If one disk were twice as fast as
   * another, its member would be a better leader, and the cluster would be right to change leaders.
   */
  private keepDisksSlow(): void {
    const { world, slowdown } = this.context
    const random = world.draws.for('the slowdown')
    const vary = (): void => {
      if (this.isOver) return
      for (const { disk } of world.nodes.values()) disk.faults.syncTime = slowdown.syncTime * between(random, 0.8, 1)
      world.schedule.after(slowdown.syncTime, vary)
    }
    vary()
  }

  /** Acts as one client of this member: it writes, waits for the outcome, pauses briefly, and writes again. */
  private keepWriting(id: NodeId): void {
    const { world, pace } = this.context
    if (this.isOver || !this.members.includes(id)) return

    const done = (isAcknowledged: boolean): void => {
      if (isAcknowledged) this.acknowledged.set(id, (this.acknowledged.get(id) ?? 0) + 1)
      world.schedule.after(pace / 4, () => this.keepWriting(id))
    }
    // The run's settings limit how many bytes may be in replication at once, and only one large write per sync would
    // fit. Large writes would therefore test that limit instead of the slow disks.
    const isSmall = true
    // `act` runs the function as an event of that member's process.
    world.act(id, () => this.service.write(id, done, isSmall))
  }

  /**
   * Runs until each member has acknowledged `writesRequired` writes, and calls `afterEvent` after every event. Returns
   * false, and fails the check, if a client has to wait for too long.
   */
  private awaitWrites(afterEvent: () => void): boolean {
    const { slowdown, patience, checks } = this.context
    // The time allowed for each write: a part of the run's usual allowance, plus the time of the slow syncs.
    const limit = patience / 4 + syncsPerWriteMax * slowdown.syncTime
    checks.progress.markInForce()
    this.acknowledged = new Map()

    for (let count = 1; count <= writesRequired; count++) {
      const isWaiting = (id: NodeId): boolean => (this.acknowledged.get(id) ?? 0) < count
      const isServed = this.context.advance(limit, () => {
        afterEvent()
        return !this.members.some(isWaiting)
      })
      if (isServed) continue

      this.fail(checks.progress, `a client had no write acknowledged for ${limit} ms`, this.members.filter(isWaiting))
      return false
    }
    return true
  }

  /** Checks that every member still follows the leader from before the slowdown, and reports no problem. */
  private checkSameLeader(): void {
    const { service, members } = this
    const { checks } = this.context
    // `followsFirstLeader` tells whether a member still follows `service.leader`. The system under test omits it if
    // leadership may move without a fault, for example to a member with a higher priority. Then there is nothing to
    // check.
    if (service.followsFirstLeader === undefined) return

    checks.leader.markInForce()
    // During the first slow write, a member may report that its disk hangs. Once every member has acknowledged a write,
    // they know that their disks are just slow, and must report no problem.
    const isKnownToBeSlow = members.every((id) => this.acknowledged.has(id))
    for (const id of members) {
      if (!service.followsFirstLeader(id)) this.fail(checks.leader, `${service.leader} has lost leadership`, [id])
      else if (isKnownToBeSlow && service.problem(id) !== undefined)
        this.fail(checks.leader, 'a member turns its clients away', [id])
    }
  }

  private fail(check: Check, what: string, members: readonly NodeId[]): void {
    const { subjectRun, slowdown } = this.context
    const states = members.map((id) => {
      const problem = this.service.problem(id)
      return `${id} ${subjectRun.waitsFor(id)}${problem === undefined ? '' : ` (${problem})`}`
    })
    check.fail(`${what} (${slowdownText(slowdown)}): ${states.join('; ')}`)
  }
}
