import type { CallIdentity, RunOperation, TimedRow } from '../../machine/index.ts'

/**
 * What the leader's _runs_ in flight (commands that it has run, and whose results are not committed yet) will do to
 * idempotency keys, clients' calls and timers. The leader sees their writes only in the storage, so the `Executor`'s
 * jobs check this to avoid running something twice. A mistake is harmless, because members check each run's call or
 * timer when they apply it, and ignore the run if it is a duplicate.
 */
export class Uncommitted {
  private readonly keys = new Set<string>()
  private readonly clientCalls = new Set<string>()
  /** The names of the timers that the runs fire, set or cancel. */
  private readonly timers = new Set<string>()
  /** The earliest time for which a timer's command has set a timer. */
  private earliestFollowUp = Infinity

  add({ subject, requested }: RunOperation): void {
    if (subject.type === 'timer') this.timers.add(subject.name)
    else {
      if (subject.key !== undefined) this.keys.add(subject.key.name)
      if (subject.client !== undefined) this.clientCalls.add(nameOf(subject.client))
    }

    for (const timer of requested.timers) {
      // A command requests either a timer, or the cancellation of one by its name.
      const isCancelled = typeof timer === 'string'
      this.timers.add(isCancelled ? timer : timer.name)
      if (!isCancelled && subject.type === 'timer') this.earliestFollowUp = Math.min(this.earliestFollowUp, timer.time)
    }
  }

  /** Whether a run has the same key, or is the same call of a client through another member. */
  repeats({ key, client }: CallIdentity): boolean {
    if (key !== undefined && this.keys.has(key.name)) return true
    return client !== undefined && this.clientCalls.has(nameOf(client))
  }

  /** Whether a run has fired, replaced or cancelled this timer, or a fired timer has set one that must come first. */
  holdsBack({ name, time }: TimedRow): boolean {
    return this.timers.has(name) || this.earliestFollowUp < time
  }
}

function nameOf({ id, sequence }: NonNullable<CallIdentity['client']>): string {
  return `${id} ${sequence}`
}
