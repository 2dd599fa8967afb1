import { choose, present, type RandomState } from 'synod/internal/core'
import { World, type SimulatedNode } from 'synod/internal/simulator'
import { Disturbances } from '../../../../packages/synod/src/testing/replicas/disturbances.ts'
import { ScenarioClock } from '../../../../packages/synod/src/testing/replicas/scenario-clock.ts'
import { microtasksPerEvent } from '../../../../packages/synod/src/testing/replicas/simulated-replicas.ts'
import { slowLinksAndDisks } from '../../../../packages/synod/src/testing/replicas/simulated-timing.ts'
import { SimulatedProcess } from './process.ts'
import type { Computer, DeploymentParts, Process, Surroundings } from './surroundings.ts'
import { Watch } from './watch.ts'

const restartAfterHaltMs = 500
const scenarioMsMax = 300_000

/**
 * The computers of a service, with their addresses, their configuration and a supervisor. It corresponds to
 * `SimulatedReplicas`, in which each member has one fixed computer and ID.
 */
export class Deployment implements Surroundings {
  readonly parts: DeploymentParts
  readonly world: World<SimulatedNode>
  readonly clock: ScenarioClock
  readonly watch: Watch
  readonly disturbances: Disturbances<SimulatedNode>
  /** Describes an unexpected halt. */
  fault: string | undefined
  /** Whether the option `create` is current for the processes that start now. */
  hasConsent = true
  private readonly computers = new Map<string, Computer>()
  /** The computer to which each name resolves, and since when. */
  private readonly addresses = new Map<string, { readonly holder: Computer; readonly since: number }>()
  /** The option `members` with which each name starts next. */
  private readonly lists = new Map<string, readonly string[]>()
  private readonly stream: RandomState
  /** Set when the run has ended. */
  private outcome: { readonly error?: unknown } | undefined

  constructor(parts: DeploymentParts) {
    this.parts = parts
    this.world = new World<SimulatedNode>({
      ...slowLinksAndDisks,
      seed: parts.plan.seed,
      nodes: [],
      member: (id, ports, diskId) => {
        const computer = this.computer(id)
        const process = new SimulatedProcess(this, computer, ports, diskId)
        computer.process = process
        return process.transport
      },
    })
    this.stream = this.world.draws.for('scenario')
    this.clock = new ScenarioClock(this.world.schedule)

    this.watch = new Watch(this)
    this.world.onEvent = ({ id }) => this.afterEvent(this.computer(id))

    this.disturbances = new Disturbances(this.world, {
      chooseTarget: () => this.chooseTarget(),
      crash: (id, power) => this.kill(this.computer(id), power),
      start: (id) => this.startIfDown(this.computer(id)),
      disturbed: parts.timeline.noteFault,
    })
  }

  get now(): number {
    return this.world.now
  }

  /** Copies at other addresses are not part of the service. */
  get inService(): Computer[] {
    const computers = [...this.computers.values()]
    return computers.filter(({ isInService, isCopy }) => isInService && isCopy !== true)
  }

  /** The names that have been deployed. */
  get names(): string[] {
    return [...this.addresses.keys()]
  }

  choose(alternatives: number): number {
    return choose(this.stream, alternatives)
  }

  async sleep(milliseconds: number): Promise<void> {
    return new Promise((resolve) => void this.clock.start('sleep', milliseconds, resolve))
  }

  private chooseTarget(): string | undefined {
    const { inService } = this
    const isSkipped = inService.length === 0 || this.choose(this.parts.plan.faultSpacing) > 0
    return isSkipped ? undefined : inService[this.choose(inService.length)]?.id
  }

  note(computer: string, what: string): void {
    this.parts.timeline.note(computer, what)
  }

  // Addresses and configuration

  addressOf(name: string): { readonly holder: Computer; readonly since: number } | undefined {
    return this.addresses.get(name)
  }

  holderOf(name: string): Computer {
    return present(this.addresses.get(name), 'the name has been deployed').holder
  }

  giveAddress(holder: Computer): void {
    if (this.addresses.get(holder.name)?.holder !== holder) this.addresses.set(holder.name, { holder, since: this.now })
  }

  /** The running process to which this name resolves. */
  listenerAt(name: string): Process | undefined {
    const process = this.addresses.get(name)?.holder.process
    return process?.isAlive === true ? process : undefined
  }

  processOn(computer: string): Process | undefined {
    return this.computer(computer).process
  }

  listOf(name: string): readonly string[] {
    return present(this.lists.get(name), 'the name has been configured')
  }

  configure(name: string, list: readonly string[]): void {
    this.lists.set(name, list)
  }

  // Computers and processes

  private computer(id: string): Computer {
    return present(this.computers.get(id), 'there is such a computer')
  }

  /** Returns a computer with an empty disk, which is not in service yet. */
  addComputer(name: string): Computer {
    const predecessors = [...this.computers.values()].filter((computer) => computer.name === name)
    const id = `${name}${predecessors.length + 1}`
    const state = { process: undefined, halt: undefined, isInService: false, mayBeExpelled: false }
    const computer = { id, name, createdAt: this.now, ...state }

    this.computers.set(id, computer)
    this.world.add(id)
    return computer
  }

  putInService(computer: Computer): void {
    computer.isInService = true
    this.startIfDown(computer)
  }

  /** Stops the computer. Its directory stays as it is, and may return. */
  retire(computer: Computer): void {
    computer.isInService = false
    this.kill(computer, this.choose(2) === 0)
  }

  startIfDown(computer: Computer): void {
    if (computer.isInService && !this.world.isUp(computer.id)) this.world.start(computer.id)
  }

  kill({ id, process }: Computer, cutsPower = false): void {
    const { member, halted } = this.world.node(id)
    if (member === undefined) return

    if (cutsPower) this.world.powerCut(id)
    else this.world.kill(id)
    process?.replica?.stopped(halted)
    process?.replica?.member.replay.stop()
  }

  /** Cuts the links between this computer and some others. Returns a function that restores them. */
  isolate({ id }: Computer, from: readonly Computer[]): () => void {
    const others = from.filter((other) => other.id !== id)
    const links = others.flatMap((other) => [`${id}>${other.id}`, `${other.id}>${id}`])

    const cut = { cut: true }
    for (const name of links) this.world.link(name).impair(cut)
    return () => {
      for (const name of links) this.world.link(name).restore(cut)
    }
  }

  private afterEvent(computer: Computer): void {
    const { process } = computer
    if (process?.isAlive !== true || computer.isCopy === true) return

    // The event may have been entered from the replica's own code, which must not receive the violation.
    try {
      this.watch.observe(process)
    } catch (error) {
      this.fail(error)
    }
  }

  /** Restarts each process that has halted, with its directory. Only an expelled or a stranded member may halt. */
  private supervise(): void {
    for (const computer of this.computers.values()) {
      const { member, halted } = this.world.node(computer.id)
      if (member === undefined || halted === undefined) continue

      const isExpelled = halted.code === 'removed' || halted.code === 'lost-disk'
      const isStranded = halted.code === 'incompatible' && this.watch.clusterOf(computer.process) === undefined
      if (isStranded) this.parts.checks.count('initial members that were stranded')
      else if (!isExpelled) this.fault ??= `${computer.id} has stopped: ${halted.message}`
      if (computer.halt?.code !== halted.code) this.note(computer.id, `halts: ${halted.message}`)

      if (isExpelled) computer.halt = halted
      this.kill(computer)
      this.world.schedule.after(restartAfterHaltMs, () => this.startIfDown(computer))
    }
  }

  /** Ends the run with this error. */
  fail(error: unknown): void {
    this.outcome ??= { error }
  }

  /** Handles one event after another until the scenario has ended. Rejects with the first error. */
  async play(scenario: () => Promise<void>): Promise<void> {
    scenario().then(
      () => (this.outcome ??= {}),
      (error: unknown) => this.fail(error),
    )

    while (this.outcome === undefined && this.fault === undefined) {
      if (!this.world.schedule.step(scenarioMsMax)) throw new Error('the scenario has not ended')
      this.supervise()
      for (let turn = 0; turn < microtasksPerEvent; turn++) await Promise.resolve()
    }

    if (this.outcome === undefined) throw new Error(this.fault)
    if ('error' in this.outcome) throw this.outcome.error
  }
}
