import { replicaOf } from '../../../../../packages/synod/src/replicate/replicated.ts'
import { diskOf } from '../../../../../packages/synod/src/testing/replicas/simulated-replicas.ts'
import { ignoreFailure } from '../../trial.ts'
import { chooseFrom } from '../caller.ts'
import type { LibsqlReplicas, LibsqlTrial } from '../trial.ts'
import type { FaultKind } from './plan.ts'
import type { SharedArchive } from './shared-archive.ts'
import { memberSteps, steps, type Step } from './steps.ts'

interface StepFaultsParts {
  readonly trial: LibsqlTrial
  readonly archive: SharedArchive | undefined
  readonly kinds: readonly FaultKind[]
  readonly shareOfSteps: number
  /** Is told whenever a member reaches a step, with or without a fault. */
  readonly onStep: (member: string) => void
}

const pollMs = 4
/** A fault follows its step by up to this time, in which a message or a put may or may not arrive. */
const delayMsMax = 25
const strikesPerStepMax = 3

/** Injects a fault when a member reaches one of the chosen steps, and again when the step is repeated. */
export class StepFaults {
  private readonly parts: StepFaultsParts
  private readonly strikesLeft = new Map<Step, number>()
  private readonly struck = new Set<Step>()
  private readonly active = new Set<Promise<void>>()
  /** The steps at which each incarnation was when it was last seen. */
  private readonly seen = new Map<object, readonly Step[]>()
  private isEnabled = false

  constructor(parts: StepFaultsParts) {
    const { replicas } = parts.trial
    this.parts = parts

    for (const step of steps) {
      const isChosen = replicas.choose(100) < 100 * parts.shareOfSteps
      if (isChosen) this.strikesLeft.set(step, 1 + replicas.choose(strikesPerStepMax))
    }
  }

  get isActive(): boolean {
    return this.active.size > 0
  }

  /** Injects faults while `work` runs. Resolves when the last one has ended. */
  async during(work: () => Promise<void>): Promise<void> {
    const workAndStop = async (): Promise<void> => {
      await work()
      this.isEnabled = false
    }

    // The steps that have been reached by now belong to the preparation.
    if (this.parts.trial.replicas.now > 0) this.noteSteps()
    this.isEnabled = true

    await Promise.all([workAndStop(), this.watchMembers()])
    await Promise.all(this.active)
  }

  private async watchMembers(): Promise<void> {
    while (this.isEnabled) {
      this.noteSteps()
      await this.parts.trial.replicas.sleep(pollMs)
    }
  }

  private noteSteps(): void {
    const { replicas } = this.parts.trial

    for (const member of replicas.members) {
      const replica = replicaOf(replicas.replica(member))
      if (replica.state.name === 'stopped') continue

      const before = this.seen.get(replica) ?? []
      const now = Object.entries(memberSteps).flatMap(([step, holds]) => (holds(replica) ? (step as Step) : []))
      this.seen.set(replica, now)
      for (const step of now) if (!before.includes(step)) this.reach(step, member)
    }
  }

  /** Without a member, the step is the leader's. */
  reach(step: Step, member?: string): void {
    if (!this.isEnabled) return

    const { trial, onStep } = this.parts
    const { replicas, checks } = trial
    const leader = replicas.members.find((other) => replicas.replica(other).leads)
    const subject = member ?? leader ?? chooseFrom(replicas, replicas.members)
    onStep(subject)

    // Some arrivals pass, so that the first member to arrive is not always the one that is hit.
    const left = this.strikesLeft.get(step) ?? 0
    if (left === 0 || replicas.choose(3) === 0) return
    this.strikesLeft.set(step, left - 1)

    checks.count(`faults when ${step}`)
    if (this.struck.has(step)) checks.count('steps of a transition that were interrupted again')
    this.struck.add(step)

    const victim = chooseFrom(replicas, [subject, subject, leader ?? subject, chooseFrom(replicas, replicas.members)])
    const fault: Promise<void> = this.strike(victim, step).then(() => void this.active.delete(fault))
    this.active.add(fault)
  }

  private async strike(member: string, step: Step): Promise<void> {
    const { trial, kinds } = this.parts
    const { replicas, noteFault } = trial
    const kind = chooseFrom(replicas, kinds)
    const milliseconds = 1 + replicas.choose(chooseFrom(replicas, [50, 400, 400, 1500]))

    await replicas.sleep(replicas.choose(2) * replicas.choose(delayMsMax))
    noteFault(member, `${kind} for ${milliseconds} ms, when ${step}`)

    const end = await this.begin(kind, member, milliseconds)
    await replicas.sleep(milliseconds)
    end?.()
  }

  /** Returns a function that ends the fault, unless it ends by itself. */
  private async begin(kind: FaultKind, member: string, milliseconds: number): Promise<(() => void) | undefined> {
    const { trial, archive } = this.parts
    const { replicas } = trial
    const start = (stopped: string): void => {
      freeDisk(replicas, stopped)
      replicas.start(stopped)
    }

    switch (kind) {
      case 'power failure':
      case 'kill':
        replicas.crash(member, kind === 'power failure')
        return () => start(member)
      case 'restart':
        await trial.callerOf(member).client.close()
        return () => start(member)
      case 'total power failure':
        for (const each of replicas.members) replicas.crash(each)
        return () => {
          for (const each of replicas.members) start(each)
        }
      case 'cut links':
      case 'cut incoming links':
        return replicas.isolate(member, { canSend: kind === 'cut incoming links' })
      case 'pause':
        replicas.pause(member, milliseconds)
        return undefined
      case 'handover':
        await replicas.replica(member).transferLeadership().catch(ignoreFailure)
        return undefined
      case 'full disk':
        if (replicas.replica(member).ready) diskOf(replicas, member).faults.capacity = 0
        return () => freeDisk(replicas, member)
      case 'failing store':
        return archive?.impair(chooseFrom(replicas, ['down', 'slow', 'hanging', 'full', 'flaky', 'flaky'] as const))
    }
  }
}

/** A running member survives a full disk, but none can start on one. */
export function freeDisk(replicas: LibsqlReplicas, member: string): void {
  diskOf(replicas, member).faults.capacity = undefined
}
