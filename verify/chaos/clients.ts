import { FrozenHolders } from './frozen-holders.ts'
import type { Operation, Revision, Violation } from './history.ts'
import { check } from './history.ts'
import { LockHolders } from './lock-holders.ts'
import type { Meter } from './meter.ts'
import { Requests } from './requests.ts'
import { Watchers } from './watchers.ts'
import { Workload, type WorkloadOptions } from './workload.ts'

/**
 * All clients of a chaos run: readers and writers, watchers, and lock holders. They start at once, and record what they
 * see. At the end of the run, `check` compares those records with the store's final history.
 */
export class Clients {
  private readonly requests = new Requests()
  private readonly workload: Workload
  private readonly watchers: Watchers
  private readonly holders: LockHolders
  private readonly frozen: FrozenHolders

  constructor(options: WorkloadOptions & { readonly holderProgram: string }, meter: Meter, now: () => number) {
    this.workload = new Workload(options, this.requests, meter, now)
    this.watchers = new Watchers(options.ports)
    this.holders = new LockHolders(options, this.requests)
    this.frozen = new FrozenHolders(options)

    this.workload.start()
    this.holders.start()
    this.frozen.start(options.holderProgram)
  }

  get operations(): readonly Operation[] {
    return this.requests.operations
  }

  /** Waits until a client acquires the lock. Returns false on timeout. */
  async lockChangesHands(withinMs: number): Promise<boolean> {
    return this.holders.changesHands(withinMs)
  }

  /** Resolves when each client's last request has completed or timed out. */
  async stop(): Promise<void> {
    await Promise.all([this.workload.stop(), this.holders.stop(), this.frozen.stop()])
    this.watchers.stop()
  }

  check(history: readonly Revision[]): Violation[] {
    return [
      ...check(this.operations, history),
      ...this.watchers.check(history),
      ...this.holders.check(history),
      ...this.frozen.check(),
    ]
  }

  summary(): string {
    const { holds, freezes, refused } = this.frozen
    return (
      `watchers received ${this.watchers.events} notifications, and the lock changed hands ${this.holders.acquisitions} times\n` +
      `client processes acquired their lock ${holds.length} times and were frozen ${freezes} times; ${refused} late writes were fenced off`
    )
  }
}
