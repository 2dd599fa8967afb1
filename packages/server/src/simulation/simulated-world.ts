import { setTimeout as sleep } from 'node:timers/promises'
import { format } from 'node:util'
import { connect } from '@synod/client'
import type { Client, ConnectOptions } from '@synod/client'
import { aNonNegativeNumber, aString, checkOptions } from 'synod/internal/core'
import type { Rules } from 'synod/internal/core'
import { withResolvers } from 'synod/internal/runtime'
import { bottleneckText, Draws, VirtualBottlenecks } from 'synod/internal/simulator'
import type { Bottleneck } from 'synod/internal/simulator'
import { FaultInjector } from './fault-injector.ts'
import { checkFaultType, faultKinds, faultText } from './faults.ts'
import type { FaultType } from './faults.ts'
import { clientUrlOf, elected, MemberProgram } from './member-program.ts'
import type { ServerConfig } from '../config/server-config.ts'
import { raiseException, terminate } from './node/lifecycle.ts'
import { checkTurn } from './node/real-io.ts'
import { Operator, pollMs } from './operator.ts'
import { EventLoop } from './os/event-loop.ts'
import { Machine } from './os/machine.ts'
import type { Program, Site } from './os/machine.ts'
import { Network, retransmissionMs } from './os/network.ts'
import { running } from './os/process.ts'
import type { Process } from './os/process.ts'
import { scenarioHost, Speeds } from './os/speeds.ts'
import type { SpeedOptions } from './os/speeds.ts'
import { seconds } from './timeline/lines.ts'
import { StoreHistory } from './timeline/store-history.ts'
import { Timeline } from './timeline/timeline.ts'
import { waitsOf } from './timeline/waiting.ts'
import type { InjectOptions, World } from './world.ts'

const injectRules: Rules<InjectOptions> = {
  duration: aNonNegativeNumber,
  peer: aString,
  offset: { expected: 'an integer', accepts: Number.isSafeInteger },
}

/**
 * The `World` that the scenario of one seed receives. It builds the simulation's machines, network and timeline, and
 * starts a member for each configuration. The server's campaign also uses the methods that `World` does not have.
 */
export class SimulatedWorld implements World {
  readonly seed: number
  readonly members: readonly string[]
  readonly endpoints: readonly string[]
  readonly site: Site
  readonly faults: FaultInjector
  private readonly programs = new Map<string, MemberProgram>()
  private readonly operator: Operator

  /** `planned` are the run's slow links, disks and state machines. */
  constructor(
    seed: number,
    configs: readonly ServerConfig[],
    planned: readonly Bottleneck[] = [],
    options: SpeedOptions = {},
  ) {
    const loop = new EventLoop()
    const draws = new Draws(seed)
    this.seed = seed
    this.members = configs.map(({ name }) => name)
    this.endpoints = this.members.map(clientUrlOf)

    const bottlenecks = new VirtualBottlenecks(planned, draws)
    const speeds = new Speeds(options, planned)
    const network = new Network(loop.schedule, draws.for('network'), speeds)
    const timeline = new Timeline(loop)
    const history = new StoreHistory(loop, timeline)
    this.site = {
      loop,
      draws,
      bottlenecks,
      speeds,
      network,
      timeline,
      history,
      machines: new Map(),
      sideEffects: new Map(),
    }

    this.operator = new Operator(this.site, this.programs, () => this.leaderOf(this.majority))
    this.faults = new FaultInjector(this.site, this.operator)

    for (const bottleneck of planned) timeline.note('bottleneck', bottleneckText(bottleneck), 'fault')
    for (const config of configs) {
      const program = new MemberProgram(config, (text) => timeline.note(config.name, text))
      this.programs.set(config.name, program)
      this.addMachine(config.name, program)
    }
  }

  private addMachine(name: string, program: Program): void {
    const { machines, network } = this.site
    // Create the links now, so that an invalid speed throws here. In `net.connect`, it would look like a network error.
    for (const other of machines.keys()) {
      network.link(other, name)
      network.link(name, other)
    }
    machines.set(name, new Machine(this.site, name, program))
  }

  connect(options?: ConnectOptions): Client {
    if (this.members.length === 0) throw new TypeError('there is no cluster to connect to, because members is 0')
    return connect(this.endpoints, options)
  }

  process<Result>(name: string, main: () => Promise<Result>): Promise<Result> {
    if (typeof name !== 'string' || !/^[a-z\d][a-z\d.-]*$/.test(name) || typeof main !== 'function')
      throw new TypeError('process(name, main) needs a host name in lowercase, such as "worker-1", and a function')
    if (this.site.machines.has(name)) throw new TypeError(`a member or process is already named ${name}`)

    const { promise, resolve } = withResolvers<Result>()
    let starts = 0

    const run = async (process: Process): Promise<void> => {
      process.runsUserCode = true
      process.onUncaught = (error) => raiseException(process, error)
      if (starts++ > 0) this.site.timeline.note(name, 'restarted')
      const result = await main()
      // Fail the seed if `main` was resumed by something real, from outside the simulation.
      checkTurn(process)
      resolve(result)
    }
    this.addMachine(name, { main: run, terminate })
    return promise
  }

  inject(type: FaultType, target: string, options: InjectOptions = {}): () => void {
    if (typeof target !== 'string')
      throw new TypeError('world.inject needs the name of a member or process, such as "m1" or `await world.leader()`')

    checkOptions('world.inject', options, injectRules)
    const { duration = Infinity, peer, offset } = options
    checkFaultType(type, this.members.length)

    if (peer !== undefined && faultKinds[type].affects !== 'links')
      throw new TypeError(`peer applies only to network faults, not to ${type}`)
    if (offset !== undefined && type !== 'clock-jump')
      throw new TypeError(`offset applies only to clock-jump, not to ${type}`)
    if (target === scenarioHost) throw new TypeError('the scenario cannot have faults: use world.process')

    const fault = {
      type,
      offset,
      target: this.machine(target),
      peer: peer === undefined ? undefined : this.machine(peer),
    }
    const obstacle = this.faults.obstacleTo(type, fault.target)
    if (obstacle !== undefined) throw new TypeError(`cannot inject ${type} at ${target}: ${obstacle}`)

    return this.faults.begin(fault, duration, 'fault', this.site.draws.for(`scripted fault at ${this.site.loop.now}`))
  }

  /** Gives every member `--accept-reverted-majority` from its next start on. */
  acceptRevertedMajority(): void {
    for (const program of this.programs.values()) program.acceptRevertedMajority()
  }

  machine(name: string): Machine {
    const { machines } = this.site
    const machine = machines.get(name)
    if (machine !== undefined) return machine

    throw new TypeError(`no member or process is named ${name}: expected one of ${[...machines.keys()].join(', ')}`)
  }

  /** Starts the seed's random faults. If `only` is given, faults with other numbers are left out. */
  startFaults(types: readonly FaultType[], only: readonly number[] | undefined): void {
    this.faults.start(types, only, () => {
      const leader = this.leaderOf(this.majority)
      return leader === undefined ? undefined : this.site.machines.get(leader)
    })
  }

  async compact(): Promise<void> {
    if (this.members.length === 0) throw new TypeError('there is nothing to compact, because members is 0')

    const procedure = this.operator.compact()
    while (procedure.next().done !== true) await sleep(pollMs)
  }

  async heal(): Promise<void> {
    this.faults.heal()

    // Wait until TCP has retransmitted, and until the faults that take time to end, such as a replacement, are over.
    const lingering = this.faults.active
    await sleep(retransmissionMs)
    while (lingering.some(({ end }) => end === Infinity)) await sleep(pollMs)
    await this.followedBy(this.members.length)
  }

  async leader(): Promise<string> {
    if (this.members.length === 0) throw new TypeError('there is no leader, because members is 0')
    return this.followedBy(this.majority)
  }

  /** Waits until this many members follow one leader, and returns its name. With a count of 0, the name is empty. */
  async followedBy(count: number): Promise<string> {
    for (;;) {
      const leader = count === 0 ? '' : this.leaderOf(count)
      if (leader !== undefined) return leader
      await sleep(pollMs)
    }
  }

  /** Whether the member was the last to be elected before this world time, or has been elected since. */
  hasLed(name: string, since: number): boolean {
    const elections = this.members
      .flatMap((source) => this.site.timeline.timesOf(source, elected).map((at) => ({ source, at })))
      .toSorted((a, b) => a.at - b.at)

    const earlier = elections.findLastIndex(({ at }) => at < since)
    return elections.slice(Math.max(0, earlier)).some(({ source }) => source === name)
  }

  private get majority(): number {
    return Math.floor(this.members.length / 2) + 1
  }

  /** The member that leads, if at least this many members follow it, including itself. Otherwise undefined. */
  private leaderOf(followers: number): string | undefined {
    const programs = [...this.programs.values()]
    for (const [name, { id, leader }] of this.programs) {
      if (id === undefined || leader !== id) continue

      const following = programs.filter((program) => program.leader === id)
      if (following.length >= followers) return name
    }
    return undefined
  }

  log(text: string): void {
    this.site.timeline.note(running.getStore()?.host.name ?? scenarioHost, format('%s', text), 'log')
  }

  /** For the report at the time limit: what each process waits for, and what may be in the way. */
  waits(): string[] {
    const processes = [...this.site.machines.values()].filter((machine) => !this.operator.isMember(machine))
    const isLeaderless = this.members.length > 0 && this.leaderOf(this.majority) === undefined

    return [
      ...processes.flatMap(waitsOf),
      ...(isLeaderless ? ['the cluster has no leader'] : []),
      ...this.faults.active.map((fault) => `${faultText(fault)} has lasted since ${seconds(fault.start)}`),
    ]
  }
}
