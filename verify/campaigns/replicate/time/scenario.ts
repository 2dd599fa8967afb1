import { byzantineFaults } from 'synod/internal/core'
import type { Checks } from '../checks.ts'
import { ignoreFailure, pause } from '../trial.ts'
import { CorrectClocks } from './clocks.ts'
import { FaultyMember } from './faulty-member.ts'
import type { TimePlan } from './plan.ts'
import type { Stamp, TimeReplicas } from './stamps.ts'

const rounds = 10
const callsPerRound = 3
/** The bound that the manual states for a command that a correct member proposes. */
const lagMaxMs = 1000
/** How long the cluster may be idle before a round. The simulator skips most of that time. */
const idleTimesMs = [0, 0, 0, 700, 3000, 600_000]

interface TimeTrial {
  readonly plan: TimePlan
  readonly replicas: TimeReplicas
  readonly checks: Checks
  readonly noteFault: (member: string, what: string) => void
}

/**
 * Callers on the correct members record the times that their commands see, while the faulty members propose false
 * times. Between rounds, the cluster is idle or loses power, and correct clocks step forward and back.
 */
export class TimeScenario {
  private readonly trial: TimeTrial
  private readonly correct: readonly string[]
  private readonly faulty: readonly string[]
  private readonly clocks: CorrectClocks
  private calls = 0

  constructor(trial: TimeTrial) {
    const { members } = trial.replicas
    const faultyCount = byzantineFaults.witnesses(members.length) - 1

    this.trial = trial
    this.correct = members.slice(0, -faultyCount)
    this.faulty = members.slice(-faultyCount)
    this.clocks = new CorrectClocks(trial.replicas, this.correct, trial.plan.skewMaxMs)
  }

  async play(): Promise<void> {
    const { replicas, checks } = this.trial

    // The guarantees begin with the cluster level, which a new cluster raises before its first result.
    let hasServed = false
    while (!hasServed) hasServed = await this.call(this.anyCorrect())

    for (let round = 1; round <= rounds; round++) {
      // The simulator skips idle time only without faults, so the second half has none.
      if (round === rounds / 2) await replicas.heal()
      await this.changeConditions(/* mayIdle */ round >= rounds / 2)
      await Promise.all([this.lie(), this.callRepeatedly(this.anyCorrect()), this.callRepeatedly(this.anyCorrect())])
    }

    // The correct members must be able to advance the time by themselves.
    for (const member of this.faulty) replicas.crash(member)
    await replicas.sleep(2 * lagMaxMs)
    for (const member of this.correct) {
      const hasSucceeded = await this.call(member)
      checks.demand('calls succeed after the faults', hasSucceeded, () => `a command of ${member} has failed`)
    }
  }

  private anyCorrect(): string {
    return this.correct[this.trial.replicas.choose(this.correct.length)] ?? ''
  }

  private async changeConditions(mayIdle: boolean): Promise<void> {
    const { replicas, noteFault } = this.trial

    if (replicas.choose(2) === 0) {
      const member = this.anyCorrect()
      noteFault(member, `its clock is now off by ${this.clocks.step(member)} ms`)
    }
    if (replicas.choose(8) === 0) {
      noteFault('*', 'all members lose power')
      for (const member of replicas.members) replicas.crash(member)
      for (const member of replicas.members) replicas.start(member)
    }
    if (mayIdle) await replicas.sleep(idleTimesMs[replicas.choose(idleTimesMs.length)] ?? 0)
  }

  /** All faulty members tell the same lie, which gives it the most weight. */
  private async lie(): Promise<void> {
    const { plan, replicas, checks, noteFault } = this.trial
    const members = this.faulty.map((name) => new FaultyMember(replicas, name, plan.isVersioned))
    const time = members[0]?.chooseTime() ?? 0

    noteFault(this.faulty.join(' '), `claims that the time is ${time}`)
    checks.count('false times that were proposed')
    await Promise.all(members.map(async (member) => member.proposeAt(time)))
  }

  private async callRepeatedly(member: string): Promise<void> {
    for (let count = 0; count < callsPerRound; count++) {
      await this.call(member)
      await pause(this.trial, 400)
    }
  }

  /** Proposes a command, and checks its result: the stamps of all commands up to it. Returns false if it has failed. */
  private async call(member: string): Promise<boolean> {
    const { replicas, checks } = this.trial
    const name = `call ${++this.calls} at ${member}`
    const calledAt = replicas.trueTime

    const stamps = await replicas.replica(member).propose(name).catch(ignoreFailure)
    if (stamps === undefined) {
      await pause(this.trial, 100)
      return false
    }

    checks.count('calls with an outcome')
    this.checkOrder(stamps)
    const time = stamps.at(-1)?.time ?? 0
    const lagMs = this.clocks.slowestAt(calledAt) - time
    checks.demand('the time lags by at most its bound', lagMs <= lagMaxMs, () => `${name} saw a time ${lagMs} ms old`)
    return true
  }

  private checkOrder(stamps: readonly Stamp[]): void {
    const { checks } = this.trial
    const { highest } = this.clocks
    let previous = 0

    for (const { name, time } of stamps) {
      const describe = (bound: number) => (): string => `${name} saw the time ${time}, but the bound is ${bound}`
      checks.demand('the time never passes every correct clock', time <= highest, describe(highest))
      checks.demand('the time never goes back', time >= previous, describe(previous))
      previous = time
    }
  }
}
