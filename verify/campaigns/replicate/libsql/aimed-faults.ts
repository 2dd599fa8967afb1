import { outageMs } from '../outages.ts'
import { areAmple } from '../timeouts.ts'
import type { AnyReplicas, Trial } from '../trial.ts'
import { chooseFrom } from './caller.ts'
import type { LibsqlPlan } from './plan.ts'

interface Target extends Pick<Trial, 'noteFault'> {
  readonly plan: Pick<LibsqlPlan, 'limits' | 'sleepsPerFault'>
  readonly replicas: AnyReplicas
}

/** With `lock grants`, each member that gets the write lock is struck, and no other moment counts. */
type Moments = 'all' | 'lock grants'

/** Long enough, at times, for the leader to take the lock and for the others to discard the log. */
const faultMsMax = 1000

/**
 * Cuts links as a call begins, gets the write lock, or has a transaction open. Random faults rarely hit those moments, but only then are
 * commits lost after later transactions have seen them, or applied without their member's knowledge.
 */
export class AimedFaults {
  isEnabled = false
  private readonly trial: Target
  private moments: Moments = 'all'
  private active: Promise<void> | undefined

  constructor(trial: Target) {
    this.trial = trial
  }

  begin(moments: Moments = 'all'): void {
    this.isEnabled = true
    this.moments = moments
  }

  /** Resolves when the last fault has ended. */
  async end(): Promise<void> {
    this.isEnabled = false
    await this.active
  }

  /** Call this at such a moment on this member. One call in `callsPerFault` starts a fault, and returns true. */
  mayStrike(holder: string, callsPerFault: number = this.trial.plan.sleepsPerFault): boolean {
    return this.moments === 'all' && this.strikeAtRandom(holder, callsPerFault)
  }

  /** Call this as soon as a member sees that it has got the write lock. It then runs all its waiting calls in doubt. */
  lockGranted(holder: string): void {
    this.strikeAtRandom(holder, this.moments === 'lock grants' ? 1 : this.trial.plan.sleepsPerFault)
  }

  private strikeAtRandom(holder: string, callsPerFault: number): boolean {
    const isPossible = this.isEnabled && this.active === undefined
    if (!isPossible || this.trial.replicas.choose(callsPerFault) !== 0) return false

    this.active = this.strike(holder)
    return true
  }

  private async strike(holder: string): Promise<void> {
    const { replicas, noteFault } = this.trial
    const leader = replicas.members.find((member) => replicas.replica(member).leads) ?? holder
    const member = chooseFrom(replicas, [holder, holder, leader])
    // A member that can still send does not learn whether its commits were applied.
    const canSend = replicas.choose(2) === 0

    noteFault(member, `${canSend ? 'stops receiving' : 'is cut off'} during a call on ${holder}`)
    const reconnect = replicas.isolate(member, { canSend })
    await replicas.sleep(this.drawLength())

    reconnect()
    this.active = undefined
  }

  private drawLength(): number {
    const { plan, replicas } = this.trial
    const { timeouts } = plan.limits

    const isOutage = !areAmple(timeouts) && replicas.choose(2) === 0
    return isOutage ? outageMs(replicas, timeouts) : 1 + replicas.choose(faultMsMax)
  }
}
