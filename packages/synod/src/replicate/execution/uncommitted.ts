import type { CallIdentity, RunOperation, TimedRow } from '../../machine/index.ts'

/**
 * With `execution: 'leader'`, the leader runs each command itself, and proposes the result as a _run_. It starts the
 * next command without waiting for that run to be committed. The storage already shows the writes of such runs, but the
 * rest of the state does not show yet which calls and timers they have dealt with. This class remembers that, so that
 * the leader does not run the same call or timer twice.
 *
 * It only saves work. Every member checks a run's call or timer when it applies the run, and ignores a duplicate.
 */
export class Uncommitted {
  private readonly idempotencyKeys = new Set<string>()
  /** The calls that came from clients, as `clientCallId` identifies them. */
  private readonly clientCalls = new Set<string>()
  /** The names of the timers that the runs fire, set or cancel. */
  private readonly changedTimers = new Set<string>()
  /** A timer's command may set another timer, a follow-up. This is the earliest time of any follow-up. */
  private earliestFollowUp = Infinity

  /** Notes a run. Its `subject` is the call or timer that has run, and `requested` is what the command asked for. */
  add({ subject, requested }: RunOperation): void {
    if (subject.type === 'timer') {
      this.changedTimers.add(subject.name)
    } else {
      if (subject.key !== undefined) this.idempotencyKeys.add(subject.key.name)
      if (subject.client !== undefined) this.clientCalls.add(clientCallId(subject.client))
    }

    for (const timer of requested.timers) {
      // A plain name asks to cancel that timer, and an object asks to set one.
      if (typeof timer === 'string') {
        this.changedTimers.add(timer)
      } else {
        this.changedTimers.add(timer.name)
        if (subject.type === 'timer') this.earliestFollowUp = Math.min(this.earliestFollowUp, timer.time)
      }
    }
  }

  /**
   * Whether this call has run already: under the same idempotency key, or sent by its client through another member.
   */
  hasRunOf({ key, client }: CallIdentity): boolean {
    if (key !== undefined && this.idempotencyKeys.has(key.name)) return true
    return client !== undefined && this.clientCalls.has(clientCallId(client))
  }

  /**
   * Whether a due timer must not fire yet. That is so if a run has already fired, replaced or cancelled the timer, and
   * also if a follow-up is due earlier, because timers fire in the order of their times.
   */
  holdsBack({ name, time }: TimedRow): boolean {
    return this.changedTimers.has(name) || this.earliestFollowUp < time
  }
}

function clientCallId({ id, sequence }: NonNullable<CallIdentity['client']>): string {
  return `${id} ${sequence}`
}
