import {
  AssertionFailed,
  notPromise,
  present,
  violationOf,
  type Environment,
  type NodeId,
  type TimerName,
} from '../../core/index.ts'
import { copy, encode } from '../encoding.ts'
import {
  unordered,
  type Disk,
  type Image,
  type LostRecords,
  type NodeEvent,
  type Outcome,
  type Outgoing,
} from './image.ts'
import type {
  DurableOf,
  EnvironmentOf,
  MessageOf,
  Output,
  Participant,
  SituationNode,
  StateOf,
  System,
} from './system.ts'

type ImageOf<P extends Participant> = Image<StateOf<P>, MessageOf<P>, DurableOf<P>>
type OutcomeOf<P extends Participant> = Outcome<StateOf<P>, MessageOf<P>, DurableOf<P>>
type DiskOf<P extends Participant> = Disk<StateOf<P>, DurableOf<P>>
type Up<P extends Participant> = Extract<ImageOf<P>, { phase: 'up' }>

/** The name under which a failed assertion in a handler is reported. */
export const failedAssertion = 'assertions'

/**
 * Runs one node's protocol instance in an environment that records its effects. For each event, it assigns a state,
 * calls the handler, and reads the results.
 */
export class HandlerRunner<P extends Participant, Env extends EnvironmentOf<P>, History> {
  private readonly system: System<P, Env, History>
  private readonly self: NodeId
  private readonly environment: Recorder<P>
  private readonly node: P
  private readonly blank: StateOf<P>
  /** How many times a handler has run. */
  runs = 0

  constructor(system: System<P, Env, History>, self: NodeId) {
    this.system = system
    this.self = self
    this.environment = new Recorder<P>(self, ['decide', ...(system.abilities ?? [])])
    // The abilities are added by name. The type of `abilities` cannot guarantee that they are complete.
    const environment: EnvironmentOf<P> = this.environment
    this.node = system.make(environment as Env, self)
    this.blank = copy(this.node.state)
  }

  /** The image of a node before its first start. */
  neverStarted(): ImageOf<P> {
    const durable = this.folded(this.blank, this.system.bootstrap?.(this.node) ?? [])
    const mayBeDamaged = this.system.bounds?.damage?.node === this.self
    return { phase: 'down', durable, ...(mayBeDamaged && { journal: [] }) }
  }

  /** The results of an event: one for each combination of its random choices. */
  outcomes(image: ImageOf<P>, event: NodeEvent<MessageOf<P>>): OutcomeOf<P>[] {
    if (image.phase === 'failed') return []
    if (event.type === 'restart') return this.handled(this.awake(diskOf(image)), event)
    if (image.phase === 'down') return []
    if (event.type === 'crash') return this.powerLost(image)
    if (event.type === 'damage') return this.handled(this.awake(this.damaged(image, event)), event)
    if (event.type === 'sync') return [this.checked(image, { ...this.synced(image), outputs: [] }, event)]
    return this.handled(image, event)
  }

  /** The node as properties see it. */
  view(image: ImageOf<P>): SituationNode<StateOf<P>> {
    const up = image.phase === 'up'
    const { durable, beforeDamage } = image
    const view = { id: this.self, up, state: up ? image.state : durable, durable }
    return beforeDamage === undefined ? view : { ...view, beforeDamage }
  }

  private awake(disk: DiskOf<P>): Up<P> {
    return { ...disk, phase: 'up', state: disk.durable, timers: [], unsynced: [], held: [] }
  }

  private synced(image: Up<P>): { image: Up<P>; sends: readonly Outgoing<MessageOf<P>>[] } {
    const disk = this.written(image, image.unsynced)
    return { image: { ...image, ...disk, unsynced: [], held: [] }, sends: image.held }
  }

  /** Disks write in order, so any prefix of the unsynced records may survive. */
  private powerLost(image: Up<P>): OutcomeOf<P>[] {
    const disks = new Map<string, DiskOf<P>>()
    for (let count = 0; count <= image.unsynced.length; count++) {
      const disk = this.written(image, image.unsynced.slice(0, count))
      disks.set(encode(disk), disk)
    }
    return [...disks.values()].map((disk) => ({ image: { ...disk, phase: 'down' }, sends: [], outputs: [] }))
  }

  /** The disk after these records have become durable. */
  private written(disk: DiskOf<P>, records: readonly DurableOf<P>[]): DiskOf<P> {
    const after = { ...diskOf(disk), durable: this.folded(disk.durable, records) }
    return disk.journal === undefined ? after : { ...after, journal: [...disk.journal, ...records] }
  }

  /** The disk without these records. It keeps no journal, because a node is damaged only once. */
  private damaged(disk: DiskOf<P>, { count, later }: LostRecords): DiskOf<P> {
    const { node } = this
    const { report } = present(this.system.bounds?.damage, 'only `bounds.damage` allows a loss of records')
    const journal = present(disk.journal, 'a node that may lose records keeps its journal')
    const gapEnd = journal.length - later

    const beforeGap = this.folded(this.neverStarted().durable, journal.slice(0, gapEnd - count))
    node.state = copy(beforeGap)
    notPromise(report(node), 'the bound', 'damage.report')
    const durable = this.folded(node.state, journal.slice(gapEnd))

    return { durable, beforeDamage: disk.durable }
  }

  /** The state that a restart would read. */
  private folded(durable: StateOf<P>, records: readonly DurableOf<P>[]): StateOf<P> {
    if (records.length === 0) return durable
    const { node } = this
    node.state = copy(durable)
    for (const record of records) notPromise(node.restore(copy(record)), 'the handler', 'restore')
    return copy(node.state)
  }

  /** Runs the handler once for each combination of random choices: the recorded ones first, then the first alternative. */
  private handled(image: Up<P>, event: NodeEvent<MessageOf<P>>): OutcomeOf<P>[] {
    const outcomes: OutcomeOf<P>[] = []
    let coins: Coin[] = []
    do {
      outcomes.push(this.run(image, event, coins))
      coins = this.environment.coins
    } while (nextCombination(coins))
    return outcomes
  }

  private run(image: Up<P>, event: NodeEvent<MessageOf<P>>, coins: readonly Coin[]): OutcomeOf<P> {
    const { node, environment } = this
    this.runs++
    node.state = copy(image.state)
    environment.begin(image, coins)
    try {
      this.call(event)
    } catch (error) {
      if (!(error instanceof AssertionFailed)) throw error
      return this.failed(failedAssertion, error.message, image)
    }
    const after: Up<P> = { ...image, ...environment.taken(), state: node.state }
    const { image: settled, sends } = this.system.sync === 'at once' ? this.synced(after) : { image: after, sends: [] }
    const outcome = { image: settled, sends: [...environment.sent, ...sends], outputs: environment.outputs }
    return this.checked(image, outcome, event)
  }

  /** Checks the properties between the states before and after the event. */
  private checked(image: Up<P>, outcome: OutcomeOf<P>, event: NodeEvent<MessageOf<P>>): OutcomeOf<P> {
    const before = { ...this.view(image), up: event.type !== 'restart' && event.type !== 'damage' }
    const after = this.view(outcome.image)
    for (const { name, broken } of this.system.steps ?? []) {
      const text = violationOf(broken(before, after), 'the step property', name)
      if (text !== undefined) return this.failed(name, text, image)
    }
    return outcome
  }

  private call(event: NodeEvent<MessageOf<P>>): void {
    const { node } = this
    switch (event.type) {
      case 'deliver':
        return notPromise(node.receive(event.message, event.from), 'the handler', 'receive')
      case 'timeout':
        this.environment.clearTimer(event.timer)
        return notPromise(node.timeout(event.timer), 'the handler', 'timeout')
      case 'input': {
        const input = this.system.bounds?.inputs?.[event.input]
        return input && notPromise(input.call(node), 'the input', input.name)
      }
      case 'restart':
      case 'damage':
        return notPromise(node.start(), 'the handler', 'start')
      case 'sync':
      case 'crash':
        return undefined
    }
  }

  private failed(property: string, text: string, image: Up<P>): OutcomeOf<P> {
    const failure = { phase: 'failed', property, text: `${this.self}: ${text}` } as const
    return { image: { ...diskOf(image), ...failure }, sends: [], outputs: [] }
  }
}

/** The part of an image that survives a crash. */
function diskOf<State, Durable>({ durable, journal, beforeDamage }: Disk<State, Durable>): Disk<State, Durable> {
  return { durable, journal, beforeDamage }
}

/** A random choice, and the alternative that was taken. */
interface Coin {
  readonly alternatives: number
  readonly chosen: number
}

/** Advances to the next combination, like an odometer. Returns false after the last one. */
function nextCombination(coins: Coin[]): boolean {
  for (let last = coins.pop(); last !== undefined; last = coins.pop()) {
    const chosen = last.chosen + 1
    if (chosen >= last.alternatives) continue
    coins.push({ alternatives: last.alternatives, chosen })
    return true
  }
  return false
}

/** Records the effects that a handler requests, in their order. */
class Recorder<P extends Participant> implements Environment<MessageOf<P>, DurableOf<P>> {
  readonly self: NodeId
  sent: Outgoing<MessageOf<P>>[] = []
  outputs: Output[] = []
  coins: Coin[] = []
  private timers = new Set<TimerName>()
  private unsynced: DurableOf<P>[] = []
  private held: Outgoing<MessageOf<P>>[] = []
  private recorded: readonly Coin[] = []

  constructor(self: NodeId, abilities: readonly string[]) {
    this.self = self
    for (const call of abilities)
      Object.assign(this, {
        [call]: (...given: unknown[]) => this.outputs.push({ node: self, call, arguments: given }),
      })
  }

  begin({ timers, unsynced, held }: Up<P>, coins: readonly Coin[]): void {
    this.sent = []
    this.outputs = []
    this.coins = []
    this.timers = new Set(timers)
    this.unsynced = [...unsynced]
    this.held = [...held]
    this.recorded = coins
  }

  taken(): Pick<Up<P>, 'timers' | 'unsynced' | 'held'> {
    return { timers: [...this.timers].toSorted(), unsynced: this.unsynced, held: unordered(this.held) }
  }

  persist(record: DurableOf<P>): void {
    this.unsynced.push(record)
  }

  send(to: NodeId, message: MessageOf<P>): void {
    if (this.unsynced.length === 0) this.sendAhead(to, message)
    else this.held.push({ to, message })
  }

  sendAhead(to: NodeId, message: MessageOf<P>): void {
    this.sent.push({ to, message })
  }

  setTimer(timer: TimerName): void {
    this.timers.add(timer)
  }

  clearTimer(timer: TimerName): void {
    this.timers.delete(timer)
  }

  now(): never {
    throw new TypeError(
      `${this.self} called env.now(), but the model checker has no clock: use a timer, or pass your own \`now\` in \`make\``,
    )
  }

  choose(alternatives: number): number {
    const chosen = this.recorded[this.coins.length]?.chosen ?? 0
    this.coins.push({ alternatives, chosen })
    return chosen
  }
}
