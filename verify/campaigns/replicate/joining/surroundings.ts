/**
 * How the parts of a simulated deployment see each other.
 *
 * @module
 */
import type { Halt, Hello, NodeId } from 'synod/internal/core'
import type { Answer, Question } from '../../../../packages/synod/src/replicate/joining/messages.ts'
import type { Replica } from '../../../../packages/synod/src/replicate/replica.ts'
import type { Replicated } from '../../../../packages/synod/src/replicate/replicated.ts'
import type { SimulatedNode, World } from 'synod/internal/simulator'
import type { ScenarioClock } from '../../../../packages/synod/src/testing/replicas/scenario-clock.ts'
import type { LedgerMachine } from '../ledger-machines.ts'
import type { Timeline } from '../timeline.ts'
import type { JoiningChecks } from './guarantees.ts'
import type { JoiningPlan } from './plan.ts'

export type Handle = Replicated<unknown, unknown, unknown>

/** A `SimulatedProcess`, which describes these fields. */
export interface Process {
  readonly computer: Computer
  readonly list: readonly string[]
  readonly urls: Readonly<Record<string, string>>
  readonly startedAt: number
  readonly replica: Replica | undefined
  readonly handle: Handle | undefined
  readonly isAlive: boolean
  readonly self: NodeId | undefined
  readonly diskId: string | undefined
  start(opened: (outcome: unknown) => void): void
  startTimer(delay: number, ring: () => void): () => void
  answer(question: Question): Answer | undefined
  dialed(hello: Pick<Hello, 'from' | 'to' | 'contact'>): void
}

/** A node of the simulated world, with one data directory. A name that loses its disk moves to a new computer. */
export interface Computer {
  /** The name with a serial number, such as `b2`. */
  readonly id: string
  /** The option `node` of its processes. */
  readonly name: string
  readonly createdAt: number
  /** Its latest process, which may have ended. */
  process: Process | undefined
  /** Whether a supervisor keeps its process running. */
  isInService: boolean
  /** Set once its member has halted because the cluster no longer accepts this directory. */
  halt: Halt | undefined
  /** Whether an operator has removed its name, or has run another directory under it. Either may end its membership. */
  mayBeExpelled: boolean
  /** Whether it runs at other addresses, on a copy of a member's directory. */
  isCopy?: true
}

export interface DeploymentParts {
  readonly plan: JoiningPlan
  readonly machine: LedgerMachine
  readonly checks: JoiningChecks
  readonly timeline: Timeline
}

/** What processes and checks need from the `Deployment`, which describes these fields. */
export interface Surroundings {
  readonly parts: DeploymentParts
  readonly world: World<SimulatedNode>
  readonly clock: ScenarioClock
  readonly watch: {
    accepted(process: Process, by: Process): void
    welcomed(sender: Process, receiver: Process): void
    refusedForItsAddress(sender: Process, receiver: Process): void
    dialedInVain(listener: Process, caller: Process): void
    received(receiver: Process, sender: Process): void
  }
  readonly now: number
  readonly hasConsent: boolean
  readonly inService: readonly Computer[]
  choose(alternatives: number): number
  sleep(milliseconds: number): Promise<void>
  note(computer: string, what: string): void
  addressOf(name: string): { readonly holder: Computer; readonly since: number } | undefined
  listenerAt(name: string): Process | undefined
  processOn(computer: string): Process | undefined
  listOf(name: string): readonly string[]
  kill(computer: Computer): void
  fail(error: unknown): void
}
