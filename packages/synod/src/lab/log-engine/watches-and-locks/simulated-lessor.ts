import { Writer, type Milliseconds } from '../../../core/index.ts'
import {
  encodeOperation,
  Lessor,
  lostLease,
  WatchedLessor,
  type LeaseQueryLink,
  type LessorMember,
  type LessorPorts,
  type ReplicatedStore,
  type StoreContext,
} from '../../../store/index.ts'
import type { TtlCallback } from './lease-holders.ts'

/** One "incarnation" of a simulated member: its process from a start until the next crash. */
export interface LeasingMember {
  readonly status: LessorMember['replica']['status']
  /** The link for "lease queries": requests about leases that go directly to the leader, and not through the log. */
  readonly leaseQueries: LeaseQueryLink
  submit(operation: Uint8Array, context: StoreContext): void
  read(context: StoreContext): void
}

/** What the simulation provides. `newQuestion` returns a unique ID for a request to the leader. */
interface SimulatedPorts extends Pick<LessorPorts, 'now' | 'newQuestion'> {
  /** Runs a function after a delay, unless the incarnation has ended. */
  readonly after: (delay: Milliseconds, run: () => void) => void
  /**
   * A store starts as one from an old release, which does not record in the log how much time the leases have used up
   * ("lease checkpoints"). From this time on, a leader proposes the upgrade that turns those checkpoints on.
   */
  readonly upgradeAt: Milliseconds
}

/**
 * In Byzantine mode, the leader may fail to expire a lease. The other members then do it, after this many further
 * milliseconds.
 */
const overdue = 2000
/**
 * How long the lessor waits beyond a lease's TTL, in milliseconds. It is much shorter than in production, because a
 * long one would hide a lease that expires slightly early.
 */
export const gracePeriod = 100
/** How often a leader checks whether to propose the upgrade, in milliseconds. */
const upgradeInterval = 700

const ignore = (): void => {}

/**
 * The "lessor" is the part of a member that renews and expires leases. This class runs the production lessor for one
 * incarnation of a simulated member, on simulated timers. Simulated clients call `grant` and `renew`.
 */
export class SimulatedLessor {
  readonly lessor: Lessor
  /** Repeats a call until the incarnation ends. */
  readonly every: LessorPorts['every']
  /** The incarnation, adapted for the lessor: its `submit` encodes an operation, and `replica` is the incarnation. */
  readonly member: LessorMember

  constructor(incarnation: LeasingMember, machine: ReplicatedStore, isByzantine: boolean, simulated: SimulatedPorts) {
    const { after, upgradeAt, ...sharedPorts } = simulated
    this.member = asLessorMember(incarnation, machine)
    const every = repeatingWith(after)

    const ports: LessorPorts = { ...sharedPorts, every, later: (run) => after(0, run) }
    // A `WatchedLessor` also watches that the leader really expires the leases.
    this.lessor = isByzantine
      ? new WatchedLessor(this.member, ports, overdue, gracePeriod)
      : new Lessor(this.member, ports, gracePeriod)
    this.lessor.start()
    this.every = every

    // Once `upgradeAt` has come, a leader keeps proposing the upgrade until its store has lease checkpoints.
    every(upgradeInterval, () => {
      const isUpgraded = machine.store.hasRule('lease-checkpoints')
      if (isUpgraded || !incarnation.status.leading || sharedPorts.now() < upgradeAt) return
      this.member.submit({ type: 'upgrade' }, { applied: ignore, readable: ignore, failed: ignore })
    })
  }

  /** Asks for a new lease. `onTtl` receives its TTL in seconds, or undefined if the request failed. */
  grant(id: bigint, ttlSeconds: number, onTtl: TtlCallback): void {
    this.member.submit(
      { type: 'leaseGrant', id, ttlSeconds },
      {
        applied: (result) => onTtl(result.type === 'leaseGrant' ? result.ttlSeconds : undefined),
        readable: ignore,
        failed: () => onTtl(undefined),
      },
    )
  }

  /**
   * Renews a lease as the server's keep-alive stream does, but without retries. `onTtl` receives the new TTL in
   * seconds, `lostLease` (etcd's -1) if the lease is gone, or undefined if the request failed.
   *
   * After a linearizable read, this member's store shows whether the lease exists. If the member cannot renew it by
   * itself, it asks the leader: with a lease query, or else through the log.
   */
  renew(id: bigint, onTtl: TtlCallback): void {
    const { lessor, member } = this

    const afterRead = (): void => {
      // `renewHere` returns undefined if this member cannot renew the lease itself.
      const seconds = member.store.leases.get(id) === undefined ? lostLease : lessor.renewHere(id)
      // `askAfterRead` tries a lease query before the log, and `ask` uses only the log.
      if (seconds !== undefined) onTtl(seconds)
      else if (usesQueries(id)) lessor.askAfterRead('leaseRenew', id, onTtl)
      else lessor.ask('leaseRenew', id, onTtl)
    }
    // A read ends in `readable` or `failed`. Only writes use `applied`.
    member.replica.read({ readable: afterRead, applied: ignore, failed: () => onTtl(undefined) })
  }
}

function asLessorMember(incarnation: LeasingMember, machine: ReplicatedStore): LessorMember {
  return {
    replica: incarnation,
    get store() {
      return machine.store
    },
    submit: (operation, context) => {
      const out = new Writer()
      encodeOperation(out, operation)
      incarnation.submit(out.written, context)
    },
  }
}

/** Builds a repeating timer from one that fires once. */
function repeatingWith(after: SimulatedPorts['after']): LessorPorts['every'] {
  const every = (interval: Milliseconds, run: () => void): (() => void) => {
    after(interval, () => {
      every(interval, run)
      run()
    })
    // The lessor expects a function that cancels the timer. Here the timer simply ends with the incarnation.
    return ignore
  }
  return every
}

/** A renewal goes through the log if its query fails. To cover that often, every fourth lease does without queries. */
function usesQueries(id: bigint): boolean {
  return id % 4n !== 0n
}
