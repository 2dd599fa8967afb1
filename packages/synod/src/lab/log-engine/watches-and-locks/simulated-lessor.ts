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
import type { Promised } from './lease-holders.ts'

/** One incarnation of a simulated member. */
export interface LeasingMember {
  readonly status: LessorMember['replica']['status']
  readonly leaseQueries: LeaseQueryLink
  submit(operation: Uint8Array, context: StoreContext): void
  read(context: StoreContext): void
}

interface SimulatedPorts extends Pick<LessorPorts, 'now' | 'newQuestion'> {
  /** Runs a function after a delay, unless the incarnation has ended. */
  readonly after: (delay: Milliseconds, run: () => void) => void
  /** From this time on, a leader proposes the upgrade that makes the store keep checkpoints of the lease time. */
  readonly upgradeAt: Milliseconds
}

/** The delay in milliseconds after which the other members expire a lease that a Byzantine leader has not. */
const overdue = 2000
/**
 * How long the lessor waits beyond a lease's TTL, in milliseconds. It is much shorter than in production, because a
 * long one would hide a lease that expires slightly early.
 */
export const gracePeriod = 100
/** How often a leader checks whether to propose the upgrade. */
const upgradeInterval = 700

const ignore = (): void => {}

/**
 * Runs the production lessor, which renews and expires leases, for one incarnation of a simulated member. It provides
 * the lessor's timers, and the two calls that `LeaseHolders` make: `grant` and `renew`.
 */
export class SimulatedLessor {
  readonly lessor: Lessor
  /** Repeats a call until the incarnation ends. */
  readonly every: LessorPorts['every']
  readonly member: LessorMember

  constructor(incarnation: LeasingMember, machine: ReplicatedStore, isByzantine: boolean, simulated: SimulatedPorts) {
    const { after, upgradeAt, ...sharedPorts } = simulated
    this.member = {
      replica: incarnation,
      get store() {
        return machine.store
      },
      submit: (operation, context) => {
        const out = new Writer()
        encodeOperation(out, operation)
        incarnation.submit(out.control.subarray(0, out.length), context)
      },
    }

    const every = (interval: Milliseconds, run: () => void): (() => void) => {
      after(interval, () => {
        every(interval, run)
        run()
      })
      // The timer needs no cancelling, because it ends with the incarnation.
      return ignore
    }

    const ports: LessorPorts = { ...sharedPorts, every, later: (run) => after(0, run) }
    this.lessor = isByzantine
      ? new WatchedLessor(this.member, ports, overdue, gracePeriod)
      : new Lessor(this.member, ports, gracePeriod)
    this.lessor.start()
    this.every = every

    // A store starts without lease checkpoints, like one from before they existed, until a leader proposes the upgrade.
    every(upgradeInterval, () => {
      const isUpgraded = machine.store.hasRule('lease-checkpoints')
      if (isUpgraded || !incarnation.status.leading || sharedPorts.now() < upgradeAt) return
      this.member.submit({ type: 'upgrade' }, { applied: ignore, readable: ignore, failed: ignore })
    })
  }

  grant(id: bigint, ttlSeconds: number, promised: Promised): void {
    this.member.submit(
      { type: 'leaseGrant', id, ttlSeconds },
      {
        applied: (result) => promised(result.type === 'leaseGrant' ? result.ttlSeconds : undefined),
        readable: ignore,
        failed: () => promised(undefined),
      },
    )
  }

  /**
   * Renews a lease as a keep-alive stream does, but without retrying the request to the leader. Most leases use lease
   * queries, which go directly to the leader. Every fourth is renewed through the log instead, as it would be under a
   * leader whose release has no such queries.
   */
  renew(id: bigint, promised: Promised): void {
    const { lessor, member } = this
    const usesQueries = id % 4n !== 0n

    const renewAfterRead = (): void => {
      // `renewHere` returns undefined if this member cannot renew the lease itself, and must ask the leader.
      const seconds = member.store.leases.get(id) === undefined ? lostLease : lessor.renewHere(id)
      if (seconds !== undefined) promised(seconds)
      else if (usesQueries) lessor.askAfterRead('leaseRenew', id, promised)
      else lessor.ask('leaseRenew', id, promised)
    }
    const readAndRenew = (): void => {
      member.replica.read({ readable: renewAfterRead, applied: ignore, failed: () => promised(undefined) })
    }

    // Try without a linearizable read first. The response is the lease's TTL, or undefined if a read is needed.
    const onResponse = (seconds: readonly number[] | undefined): void => {
      if (seconds === undefined) readAndRenew()
      else promised(seconds[0])
    }
    const isSent = usesQueries && lessor.renewWithoutRead([id], onResponse)
    if (!isSent) readAndRenew()
  }
}
