import { choose, present, random, seeded, type NodeId, type RandomState } from '../../src/core/index.ts'
import { EngineWorld, type EngineWorldOptions, type LogEngineParts } from './engine-world.ts'
import { damageDisk, drawChanges } from './random-faults.ts'
import { Recovery } from './recovery.ts'

// Random tests for a log engine, such as Raft. They run in an `EngineWorld`, a small simulator that checks the engine's
// invariants after every event. A run has two phases: random requests and faults, and then a recovery without faults.

/** Optional faults and operations for a random run. */
export interface Dangers {
  /** One member's disk loses records, or its snapshot, while it is down. */
  readonly damage?: boolean
  /** Members are added and removed. */
  readonly changes?: boolean
  /** Stops removed nodes once the faults end. With some engine options, they could otherwise depose leaders forever. */
  readonly stopsRemoved?: boolean
  /** Invariants that such a run is meant to violate. */
  readonly ignored?: readonly string[]
}

/**
 * The situations that a run has met: how often each happened, by name, such as `crash`. Tests use it to show that a run
 * did something.
 */
export type Met = Record<string, number>

/** Draws the members and the network of a run. Times are in milliseconds, and `lost` and `duplicated` per thousand. */
export function randomWorldOptions(seed: number): EngineWorldOptions {
  // The multiplier only keeps this stream apart from the others that derive from the same seed.
  const stream = seeded(seed * 7919 + 1)
  return {
    seed,
    members: ['a', 'b', 'c', 'd', 'e'].slice(0, choose(stream, 3) === 0 ? 5 : 3),
    // The shortest and the longest time of a message, and of a disk sync.
    delay: [1, 1 + choose(stream, 40)],
    sync: [1, 1 + choose(stream, 20)],
    lost: choose(stream, 150),
    duplicated: choose(stream, 100),
    // Messages that an engine marks as deferrable ("news") get no extra delay.
    newsDelay: 0,
  }
}

/** Runs one random test of this engine, in a world that is drawn from the seed. */
export function randomWorld<State, Message, Durable, Node>(
  parts: LogEngineParts<State, Message, Durable, Node>,
  seed: number,
  dangers: Dangers = {},
): Met {
  return playRandomly(new EngineWorld(parts, randomWorldOptions(seed)), dangers)
}

/**
 * Runs one random test in the given world. It has partitions in one or both directions, power failures, snapshots,
 * leadership transfers, proposals and reads. The faults then end, and the cluster must elect a leader and decide.
 */
export function playRandomly<State, Message, Durable, Node>(
  world: EngineWorld<State, Message, Durable, Node>,
  dangers: Dangers = {},
): Met {
  world.ignore(...(dangers.ignored ?? []))
  const run = new RandomRun(world, dangers)
  for (let step = 0; step < stepsPerRun; step++) run.step()
  run.settle()
  return run.met
}

const stepsPerRun = 50

/** One run of `playRandomly`: `step` injects a random event, and `settle` ends the faults and checks the outcome. */
class RandomRun<State, Message, Durable, Node> {
  readonly met: Met = {}
  private readonly world: EngineWorld<State, Message, Durable, Node>
  private readonly stream: RandomState
  /** All nodes that are, were, or may become members. */
  private readonly knownNodes: NodeId[]
  private readonly dangers: Dangers
  /** The member whose disk may lose durable records. */
  private readonly damaged: NodeId | undefined
  /** The number of the last command or read. */
  private sequence = 0

  constructor(world: EngineWorld<State, Message, Durable, Node>, dangers: Dangers) {
    const { seed, members } = world.options
    this.world = world
    // The multiplier only keeps this stream apart from the others that derive from the same seed.
    this.stream = seeded(seed * 7907 + 1)
    this.knownNodes = [...members]
    this.dangers = dangers
    this.damaged = dangers.damage === true ? members[choose(this.stream, members.length)] : undefined
    world.startAll()
  }

  private countMet(what: string): void {
    this.met[what] = (this.met[what] ?? 0) + 1
  }

  private anyNode(): NodeId {
    return present(this.knownNodes[choose(this.stream, this.knownNodes.length)], 'the world must have a node')
  }

  /** Injects one event, and lets up to 60 ms pass. */
  step(): void {
    if (this.dangers.changes === true && choose(this.stream, 5) === 0) this.requestChanges()
    else this.injectEvent()
    this.world.run(random(this.stream) * 60)
  }

  /**
   * Draws a node and an event. Some events need the node to be `up`. If it is down, stopped nodes are started instead
   * of a crash, and nothing happens instead of a compaction, a transfer or a resignation.
   */
  private injectEvent(): void {
    const { world, stream } = this
    const id = this.anyNode()
    const { up, engine } = world.member(id)
    const leader = world.leader() ?? id

    const percent = choose(stream, 100)
    if (percent < 45) this.proposeSome(leader)
    else if (percent < 60) this.read(choose(stream, 2) === 0 ? leader : id)
    else if (percent < 70 && up) this.crash(id)
    else if (percent < 80) this.startAll()
    else if (percent < 85) this.partition()
    else if (percent < 88) this.cutLinkFrom(id)
    else if (percent < 93) world.heal()
    else if (percent < 96 && up) this.compact(id)
    else if (percent < 98 && up) this.transfer(leader)
    else if (up) engine.resign()
  }

  private nextSequence(): number {
    this.sequence++
    return this.sequence
  }

  private proposeSome(leader: NodeId): void {
    const count = 1 + choose(this.stream, 4)
    for (let i = 0; i < count; i++) {
      if (this.world.propose(leader, this.nextSequence())) this.countMet('proposed')
    }
  }

  private read(id: NodeId): void {
    if (this.world.read(id, this.nextSequence())) this.countMet('read')
  }

  private crash(id: NodeId): void {
    const unsyncedRecordsKept = choose(this.stream, 3)
    this.world.crash(id, unsyncedRecordsKept)
    this.countMet('crash')
    if (id !== this.damaged) return

    const loss = damageDisk(this.world.member(id), this.stream)
    if (loss !== undefined) this.countMet(loss)
  }

  private partition(): void {
    const left = this.knownNodes.filter(() => choose(this.stream, 2) === 0)
    const right = this.knownNodes.filter((id) => !left.includes(id))
    this.world.partition(left, right)
    this.countMet('partition')
  }

  private cutLinkFrom(from: NodeId): void {
    const to = this.anyNode()
    if (to !== from) this.world.cut.add(`${from}>${to}`)
  }

  /** Takes a snapshot of the node's state machine, unless that has applied nothing since the previous one. */
  private compact(id: NodeId): void {
    const { machine, engine } = this.world.member(id)
    const { compacted, snapshot } = engine.status
    if (machine.applied <= Math.max(compacted, snapshot?.index ?? 0)) return

    const entriesKept = choose(this.stream, 3)
    this.world.compact(id, entriesKept)
    this.countMet('compaction')
  }

  private transfer(leader: NodeId): void {
    if (this.world.engine(leader).transfer()) this.countMet('transfer')
  }

  private startAll(): void {
    for (const id of this.knownNodes) if (!this.world.member(id).up) this.world.start(id)
  }

  /** Requests one to three changes at once, for current members and for new nodes. */
  private requestChanges(): void {
    const { world, stream, knownNodes } = this
    const leader = world.leader()
    if (leader === undefined) return

    const changes = drawChanges(stream, knownNodes, this.sequence)
    this.sequence += changes.length

    const outcome = world.change(leader, ...changes)
    // A refused change has an error code.
    this.countMet('code' in outcome ? outcome.code : 'changed')
    if ('code' in outcome) return

    // Create the nodes that the change adds. They stay down until a later event starts them.
    for (const { type, id } of changes) {
      if (!type.startsWith('add') || knownNodes.includes(id)) continue
      knownNodes.push(id)
      world.add(id)
    }
  }

  /** Ends all faults, checks that the cluster recovers, and completes the counts in `met`. */
  settle(): void {
    const { world, knownNodes, damaged, sequence } = this
    const stopsRemoved = this.dangers.stopsRemoved === true
    const outcome = new Recovery(world, { knownNodes, damaged, stopsRemoved, sequence }).run()
    if (outcome === 'no quorum') {
      // The run has ended without a quorum, so no progress can be expected.
      this.countMet('hopeless')
      return
    }

    // Add the world's own counts: the reads that completed, the reads that failed, and the snapshots installed.
    this.met['answered'] = world.answered.size
    this.met['dropped'] = world.dropped.size
    this.met['installed'] = world.installed
    // "Whole" means that the damaged member ends the run fully repaired.
    if (this.damaged !== undefined && !world.engine(this.damaged).status.repairing) this.countMet('whole')
  }
}
