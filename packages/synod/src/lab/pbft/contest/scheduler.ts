import { choose, type NodeId } from '../../../core/index.ts'
import type { Sequence } from '../../../protocols/pbft/messages.ts'
import { chance, pick, shuffled, within } from '../../../simulator/index.ts'
import type { Arena, Packet } from './arena.ts'
import type { Clients } from './clients.ts'
import { singledOutTypes, type MessageType } from './conditions.ts'
import { faultsAmong } from './configuration.ts'
import type { Network, Weather } from './network.ts'
import type { Replica } from './replica.ts'
import { passStatusInterval } from './time.ts'

/** A round ends after this many deliveries and syncs, even if packets are still in flight. */
const stepsPerRoundMax = 1500

/** The votes that a round may give to a few replicas only. Each is listed as often as it should be drawn. */
const phases: readonly MessageType[] = ['prepare', 'prepare', 'commit', 'checkpoint']

/**
 * Plays the faulty phase of a contest, as a series of rounds. Each round draws its own faults, gives the replicas some
 * work, and runs until the network is quiet. Typically, one kind of message reaches only some of the replicas, so the
 * round leaves a request prepared here and decided there. The next round may then begin with a view change.
 */
export class Scheduler {
  /** The snapshots that some replica has skipped, as a busy member does. */
  readonly skippedSnapshots: Set<Sequence> = new Set()
  /** The replicas that are cut off. They often stay so for several rounds, and fall far behind. */
  private isolated: readonly NodeId[] = []
  /** The few replicas that alone got one phase's votes in the last round. The others often go on without them. */
  private favored: readonly NodeId[] = []
  private readonly arena: Arena
  private readonly network: Network
  private readonly clients: Clients

  constructor(arena: Arena, network: Network, clients: Clients) {
    this.arena = arena
    this.network = network
    this.clients = clients
  }

  play(): void {
    for (let round = 0; round < this.arena.conditions.rounds; round++) this.playRound(round)
  }

  private playRound(round: number): void {
    const { arena, network, clients } = this
    const { random, conditions } = arena
    const weather = this.drawWeather()
    arena.context.log?.('contest', `round ${round + 1} begins, without [${this.isolated.join(' ')}]`)

    clients.administer()
    network.release(pick(random, [0, 0, 0.3, 1]))
    if (chance(random, conditions.deposing)) this.depose()
    this.addWork()
    for (const replica of arena.running()) this.attack(replica)

    const hasCrashes = chance(random, conditions.crashing)
    for (let intervals = pick(random, [0, 0, 1, 2]); ; intervals--) {
      this.runUntilQuiet(weather, hasCrashes)
      if (intervals === 0) break
      passStatusInterval(arena, 'all timers')
    }

    const crashing = hasCrashes ? this.someOf(arena.running()) : []
    const damaged = arena.running().filter(({ id }) => conditions.frail.includes(id) && chance(random, 0.2))
    for (const replica of new Set([...crashing, ...damaged])) this.restart(replica, damaged.includes(replica))
  }

  /** Gives the forger a few turns at this replica, even if it is cut off. */
  private attack(replica: Replica): void {
    const { random, conditions } = this.arena
    for (let turn = 0; turn < 4; turn++) if (chance(random, 4 * conditions.forging)) this.network.attack(replica)
  }

  /** Returns a random subset, of any size but 0. */
  private someOf<T>(items: readonly T[]): T[] {
    const { random } = this.arena
    return shuffled(random, items).slice(0, within(random, 1, items.length))
  }

  private drawWeather(): Weather {
    const { random, conditions, replicas } = this.arena
    const ids = [...replicas.keys()]
    if (chance(random, 0.25)) this.isolated = shuffled(random, ids).slice(0, pick(random, [0, 0, 1, 1, 1, 2]))
    if (this.favored.length > 0 && chance(random, 0.6)) this.isolated = this.favored
    this.favored = []

    const { isolated } = this
    const isConnected = ({ from, to, message }: Packet): boolean =>
      isolated.includes(from) === isolated.includes(to) && !(conditions.isDuel && message.type === 'commit')
    const common = { isShuffled: chance(random, 0.7), forging: conditions.forging }
    if (chance(random, conditions.calm)) return { ...common, passes: isConnected, stalled: [] }

    const blocks = Array.from({ length: within(random, 0, conditions.isDuel ? 1 : 2) }, () => ({
      type: pick(random, singledOutTypes),
      receivers: this.someOf(ids),
    }))
    if (chance(random, conditions.isDuel ? 0.85 : 0.4)) {
      const connected = ids.filter((id) => !isolated.includes(id))
      this.favored = shuffled(random, connected).slice(0, within(random, 1, faultsAmong(ids.length + 1)))
      const type = conditions.isDuel ? 'prepare' : pick(random, phases)
      blocks.push({ type, receivers: ids.filter((id) => !this.favored.includes(id)) })
    }
    const isBlocked = ({ to, message }: Packet): boolean =>
      blocks.some(({ type, receivers }) => type === message.type && receivers.includes(to))

    const loss = pick(random, [0, 0, 0.05, 0.2])
    const passes = (packet: Packet): boolean => isConnected(packet) && !isBlocked(packet) && !chance(random, loss)
    return { ...common, passes, stalled: chance(random, 0.2) ? this.someOf(ids) : [] }
  }

  private addWork(): void {
    const { arena, clients } = this
    const { random } = arena
    const running = arena.running()

    if (chance(random, 0.7)) for (const replica of running) clients.consent(replica)
    for (const replica of running) if (replica.engine.status.repairing) clients.write(replica)

    // Each primary of a duel should have a choice of requests, and may get them in its own order.
    const writes = arena.conditions.isDuel ? 3 : pick(random, [0, 1, 1, 2, 3])
    for (let count = 0; count < writes; count++) {
      const writer = pick(random, running)
      clients.write(writer)
      if (writer.engine.canPipeline(0) && chance(random, 0.7)) clients.write(writer)
    }
  }

  /** Makes replicas give up on their primary, as if it had taken too long. */
  private depose(): void {
    const { arena } = this
    const running = arena.running()

    for (const replica of chance(arena.random, 0.7) ? running : this.someOf(running)) {
      arena.context.log?.(replica.id, 'gives up on the primary')
      const isTimerRunning = replica.timers.delete('viewChange')
      arena.handle(replica, () => (isTimerRunning ? replica.engine.timeout('viewChange') : replica.engine.resign()))
    }
  }

  private runUntilQuiet(weather: Weather, hasCrashes: boolean): void {
    const { arena, network } = this
    const { random } = arena

    // The number of messages for one request grows with the square of the cluster's size.
    const disturbing = 0.5 / arena.replicas.size ** 2
    for (let steps = 0; steps < stepsPerRoundMax && network.step(weather); steps++)
      if (chance(random, disturbing)) this.disturb(pick(random, arena.running()), hasCrashes)

    for (const replica of arena.running()) if (chance(random, 0.6)) this.finishSnapshot(replica)
  }

  /** One event in the middle of a round. */
  private disturb(replica: Replica, hasCrashes: boolean): void {
    const { arena, clients } = this
    const luck = choose(arena.random, 12)

    if (luck < 2 && replica.reads.size < 2) clients.read(replica)
    else if (luck === 2) clients.write(replica)
    else if (luck === 3 || luck === 4) this.finishSnapshot(replica)
    else if (luck === 5) this.beginSegment(replica)
    else if (luck > 8 && hasCrashes) this.restart(replica, false)
  }

  private finishSnapshot(replica: Replica): void {
    const { arena } = this
    const skipped = chance(arena.random, 0.1) ? replica.snapshotsDue.shift() : undefined
    if (skipped === undefined) arena.writeSnapshot(replica, pick(arena.random, [0, 0, 3, 100]))
    else this.skippedSnapshots.add(skipped.index)
  }

  /** Begins a journal segment, and deletes those that are no longer needed. */
  private beginSegment({ id, disk, engine, durable }: Replica): void {
    this.arena.context.log?.(id, 'begins a journal segment')
    disk.roll(engine)
    disk.cut(durable.compacted)
  }

  private restart(replica: Replica, losesRecords: boolean): void {
    const { arena } = this
    const { random, context } = arena
    const kept = chance(random, 0.7) ? 0 : within(random, 0, replica.disk.queued.length)
    context.log?.(replica.id, `loses power, and keeps ${kept} of ${replica.disk.queued.length} unsynced records`)
    replica.crash(kept)

    if (losesRecords) {
      const loss = replica.disk.loseRecords(random)
      context.log?.(replica.id, loss)
    }
    arena.start(replica)
    this.attack(replica)
  }
}
