import { choose, type Milliseconds, type NodeId } from '../../../core/index.ts'
import type { Change, StoreOperation } from '../../../history/index.ts'
import { declareCheck, Draws, type Answer, type Plan } from '../../../simulator/index.ts'
import type { ReplicatedStore, StoreObserver } from '../../../store/index.ts'
import { checkNames } from '../checks/store-checks.ts'
import type { StoreClients } from '../store/store-client.ts'
import { AbandonedLeases, probeInterval } from './abandoned-leases.ts'
import { LeaseHolders } from './lease-holders.ts'
import { LockHolders } from './lock-holders.ts'
import { ReachableMembers, type ClientContext, type Incarnation } from './reachable-members.ts'
import { gracePeriod, SimulatedLessor, type LeasingMember } from './simulated-lessor.ts'
import { WatchingClients } from './watching-clients.ts'

/**
 * The key that each watching client watches. Undefined means all keys, and `fenced` is the key that the lock protects.
 */
const watchedKeys = [undefined, undefined, 'a', 'fenced']
/** The clients that hold leases, and use them to compete for the lock. */
const holders = ['holder 1', 'holder 2', 'holder 3']

/** How a lock holder's operation ended. If it succeeded, `response` is its result as JSON. */
interface OperationOutcome {
  readonly outcome: Answer
  readonly response: string
}

/**
 * The extra clients of a simulated store, which `StoreRun` adds if the plan's settings have `watchesAndLocks`. This
 * class connects three groups to the members, and each group checks its own guarantee:
 *
 * - `WatchingClients`: watches miss nothing and repeat nothing.
 * - `LeaseHolders` and `AbandonedLeases`: a lease expires neither too early nor too late.
 * - `LockHolders`: only the current holder of a lock can write the key that it protects.
 *
 * Each group reports violations to a named check, which `declareCheck` registers with the run. The lease and lock
 * clients reach the cluster through `members.callAny(request, onResult)`. That runs `request` at a random running
 * member, and passes its response to `onResult`, or undefined if there is none in time.
 */
export class WatchesAndLocks {
  private readonly watching: WatchingClients
  private readonly leaseHolders: LeaseHolders
  /** Checks that an _abandoned_ lease, which nobody renews, expires in time. Undefined with the Byzantine engine. */
  private readonly abandoned: AbandonedLeases | undefined
  /**
   * A store begins like one of an old release, which does not record in the log how much time its leases have used up
   * ("lease checkpoints"). From this time on, a leader proposes the upgrade that turns the checkpoints on.
   */
  private readonly upgradeAt: Milliseconds
  /** The simulated world and its clock. */
  private readonly stage: ClientContext
  /** Whether the engine is one that tolerates Byzantine members. */
  private readonly isByzantine: boolean
  private readonly members: ReachableMembers
  /** A member may send its leader a "question" about a lease, such as a renewal. This is the ID of the last one. */
  private lastQuestionId = 0n

  /** `liars` lists the Byzantine members. It is undefined unless the engine is one that tolerates such members. */
  constructor(plan: Plan, stage: ClientContext, clients: StoreClients, liars: readonly NodeId[] | undefined) {
    const { world, now } = stage
    this.stage = stage
    this.isByzantine = liars !== undefined

    // The lease and lock clients share one stream of random numbers, and the watching clients have another.
    const draws = new Draws(plan.seed)
    const random = draws.for('lock holders')
    const members = new ReachableMembers(world, random, liars ?? [])
    this.members = members

    // The watching clients compare their events with the true changes of each revision. `clients.onRevision`, at the
    // end of this constructor, adds each revision as the run produces it.
    const revisions = new Map<number, readonly Change[]>()
    const after = (delay: Milliseconds, run: () => void): void => world.schedule.after(delay, run)
    this.watching = new WatchingClients(watchedKeys, {
      random: draws.for('watching clients'),
      now,
      after,
      up: () => members.running(),
      revisions,
      check: declareCheck(stage, checkNames.watches),
    })

    const holderContext = { random, now, after, isOver: () => now() >= plan.duration }
    // One run in four upgrades only after a third of its time. The others do so at once.
    this.upgradeAt = choose(random, 4) === 0 ? plan.duration / 3 : 0

    // The check of timely expiry does not apply to the Byzantine engine. There each member counts a lease's time by its
    // own clock, so a new leader that was cut off earlier has counted less of that time.
    if (!this.isByzantine) this.abandoned = new AbandonedLeases(declareCheck(stage, checkNames.leaseExpiry))

    // A member's `leasing` grants and renews leases. It responds with the TTL that the holder may rely on.
    this.leaseHolders = new LeaseHolders(holders, {
      ...holderContext,
      abandoned: (id, seconds) => this.expectExpiry(id, seconds),
      check: declareCheck(stage, checkNames.leaseEnd),
      grant: (id, ttl, onTtl) =>
        members.callAny<number>(({ leasing }, respond) => leasing.grant(id, ttl, respond), onTtl),
      renew: (id, onTtl) => members.callAny<number>(({ leasing }, respond) => leasing.renew(id, respond), onTtl),
    })

    const locks = new LockHolders(holders, {
      ...holderContext,
      leaseOf: (client) => this.leaseHolders.leaseOf(client),
      // The clients' history knows no leases, so it records a key that has expired with its lease as a deletion.
      expired: (key, revision) => clients.expired(key, revision),
      check: declareCheck(stage, checkNames.fence),
      ask: (client, operation, lease, answer) => this.submit(clients, client, operation, lease, answer),
    })

    clients.onRevision = (revision, changes) => {
      revisions.set(revision, changes)
      locks.changed(revision, changes)
    }
  }

  /**
   * Called when a holder has stopped renewing a lease that is promised for `seconds`. The current leader may already
   * have renewed it, so the check counts only the time of leaders in later terms.
   */
  private expectExpiry(id: bigint, seconds: number): void {
    const newestTerm = this.members.newestTerm()
    // A leader waits for a short grace period beyond the TTL before it expires a lease.
    const expiryLimitMs = seconds * 1000 + gracePeriod
    this.abandoned?.add(id, newestTerm, expiryLimitMs)
  }

  /** Submits a lock holder's operation to a random running member, and records it in the clients' history. */
  private submit(
    clients: StoreClients,
    client: string,
    operation: StoreOperation,
    lease: bigint,
    answer: (outcome: Answer, response: string) => void,
  ): void {
    // `callAny` picks a member, and runs this function there. What it passes to `respond` arrives below as `result`.
    const submitAtMember = ({ member, machine }: Incarnation, respond: (result: OperationOutcome) => void): void => {
      clients.submit(member, machine, client, operation, (outcome, response) => respond({ outcome, response }), lease)
    }

    this.members.callAny<OperationOutcome>(submitAtMember, (result) => {
      if (result === undefined) {
        // No member was running, or the request has timed out. The client abandons only this operation, not its lease,
        // and the history records the outcome as unknown.
        clients.abandoned(client)
        answer('unknown', '')
      } else {
        answer(result.outcome, result.response)
      }
    })
  }

  /** Called when a member starts. Returns the observers that must be told of the changes in its store. */
  began(id: NodeId, member: LeasingMember, machine: ReplicatedStore): readonly StoreObserver[] {
    const { world, now } = this.stage

    const leasing = new SimulatedLessor(member, machine, this.isByzantine, {
      // This is the world's clock. The member's own may run fast, and then its leases really would expire early.
      now,
      upgradeAt: this.upgradeAt,
      newQuestion: () => ++this.lastQuestionId,
      // A timer fires only if the member has not restarted meanwhile. `world.act` runs it as an event on that node.
      after: (delay, run) =>
        world.schedule.after(delay, () => {
          if (this.members.latestOf(id)?.member === member) world.act(id, run)
        }),
    })
    this.members.started(id, { member, machine, leasing })

    // The check of abandoned leases counts only the time in which a leader works. It measures that with regular probes.
    const { abandoned } = this
    if (abandoned !== undefined) leasing.every(probeInterval, () => abandoned.probe(leasing.member))

    // The lessor, which expires leases, always follows its store. The clients' checks do so only at an honest member.
    if (!this.members.isHonest(id)) return [leasing.lessor]

    const watches = this.watching.began(id, machine)
    const leaseExpiries: StoreObserver = { ended: (lease) => this.leaseHolders.ended(lease.id) }
    return [watches, leasing.lessor, leaseExpiries]
  }

  /** Whether a member's store still has leases. No client renews one after the faults end, so all must expire. */
  hasLeases(id: NodeId): boolean {
    return (this.members.latestOf(id)?.machine.store.leases.count ?? 0) > 0
  }

  /** Checks that each watching client receives everything that the most advanced member has applied. */
  judge(): void {
    this.watching.judge(this.members.newestStore())
  }
}
