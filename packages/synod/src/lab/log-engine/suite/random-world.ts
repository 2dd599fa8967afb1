import {
  assert,
  choose,
  isJoint,
  membersOf,
  present,
  random,
  seeded,
  voteResult,
  type MembershipChange,
  type NodeId,
  type RandomState,
} from '../../../core/index.ts'
import { electionTimeout, EngineWorld, type EngineWorldOptions, type LogEngineParts } from './engine-world.ts'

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

/** How often each coverage goal was reached. */
export type Met = Record<string, number>

/** Members, delays and losses for a random run. */
export function randomWorldOptions(seed: number): EngineWorldOptions {
  const stream = seeded(seed * 7919 + 1)
  return {
    seed,
    members: ['a', 'b', 'c', 'd', 'e'].slice(0, choose(stream, 3) === 0 ? 5 : 3),
    delay: [1, 1 + choose(stream, 40)],
    sync: [1, 1 + choose(stream, 20)],
    lost: choose(stream, 150),
    duplicated: choose(stream, 100),
    newsDelay: 0,
  }
}

/** Runs one random simulation of a small cluster with this engine. */
export function randomWorld<State, Message, Durable, Node>(
  parts: LogEngineParts<State, Message, Durable, Node>,
  seed: number,
  dangers: Dangers = {},
): Met {
  return playRandomly(new EngineWorld(parts, randomWorldOptions(seed)), dangers)
}

/**
 * Runs one random simulation with message loss, duplication and reordering, symmetric and asymmetric partitions, power
 * failures, snapshots, leadership transfers and reads. The faults then end, and the cluster must elect a leader and
 * decide a command.
 */
export function playRandomly<State, Message, Durable, Node>(
  world: EngineWorld<State, Message, Durable, Node>,
  dangers: Dangers = {},
): Met {
  world.ignore(...(dangers.ignored ?? []))
  const run = new RandomRun(world, dangers)
  for (let step = 0; step < 50; step++) run.step()
  run.settle()
  return run.met
}

const spare = ['f', 'g', 'h']

class RandomRun<State, Message, Durable, Node> {
  readonly met: Met = {}
  private readonly world: EngineWorld<State, Message, Durable, Node>
  private readonly stream: RandomState
  /** All nodes that are, were, or may become members. */
  private readonly machines: NodeId[]
  private readonly dangers: Dangers
  /** The member whose disk may lose durable records. */
  private readonly damaged: NodeId | undefined
  private sequence = 0

  constructor(world: EngineWorld<State, Message, Durable, Node>, dangers: Dangers) {
    const { seed, members } = world.options
    this.world = world
    this.stream = seeded(seed * 7907 + 1)
    this.machines = [...members]
    this.dangers = dangers
    this.damaged = dangers.damage === true ? members[choose(this.stream, members.length)] : undefined
    world.startAll()
  }

  private reach(what: string): void {
    this.met[what] = (this.met[what] ?? 0) + 1
  }

  private any(): NodeId {
    return present(this.machines[choose(this.stream, this.machines.length)], 'the world must have a node')
  }

  step(): void {
    if (this.dangers.changes === true && choose(this.stream, 5) === 0) this.changeSome()
    else this.injectEvent()
    this.world.run(random(this.stream) * 60)
  }

  private injectEvent(): void {
    const { world, stream, machines } = this
    const id = this.any()
    const { up, machine, engine } = world.member(id)
    const leader = world.leader() ?? id
    const draw = choose(stream, 100)
    if (draw < 45) {
      for (let many = choose(stream, 4); many >= 0; many--)
        if (world.propose(leader, ++this.sequence)) this.reach('proposed')
    } else if (draw < 60) {
      if (world.read(choose(stream, 2) === 0 ? leader : id, ++this.sequence)) this.reach('read')
    } else if (draw < 70 && up) {
      world.crash(id, choose(stream, 3))
      this.reach('crash')
      if (id === this.damaged) this.damage(id)
    } else if (draw < 80) this.startSome(() => true)
    else if (draw < 85) {
      const left = machines.filter(() => choose(stream, 2) === 0)
      world.partition(
        left,
        machines.filter((other) => !left.includes(other)),
      )
      this.reach('partition')
    } else if (draw < 88) {
      const to = this.any()
      if (to !== id) world.cut.add(`${id}>${to}`)
    } else if (draw < 93) world.heal()
    else if (draw < 96 && up) {
      const { compacted, snapshot } = engine.status
      if (machine.applied <= Math.max(compacted, snapshot?.index ?? 0)) return
      world.compact(id, choose(stream, 3))
      this.reach('compaction')
    } else if (draw < 98 && up) {
      if (world.engine(leader).transfer()) this.reach('transfer')
    } else if (up) engine.resign()
  }

  private startSome(isSelected: (id: NodeId) => boolean): void {
    for (const id of this.machines) if (!this.world.member(id).up && isSelected(id)) this.world.start(id)
  }

  /** Requests one to three changes at once, for current members and for new nodes. */
  private changeSome(): void {
    const { world, stream, machines } = this
    const leader = world.leader()
    if (leader === undefined) return
    const changes: MembershipChange[] = []
    for (let many = choose(stream, 3); many >= 0; many--) {
      const all = [...new Set([...machines, ...spare])]
      const id = all[choose(stream, all.length)] ?? 'a'
      const types = ['addVoter', 'addVoter', 'addLearner', 'promote', 'demote', 'remove', 'update'] as const
      const type = types[choose(stream, types.length)] ?? 'remove'
      changes.push({ type, id, contact: `${this.sequence++}` })
    }
    const outcome = world.change(leader, ...changes)
    this.reach('code' in outcome ? outcome.code : 'changed')
    if ('code' in outcome) return
    for (const { type, id } of changes) {
      if (!type.startsWith('add') || machines.includes(id)) continue
      machines.push(id)
      world.add(id)
    }
  }

  /** Makes the newest snapshot or some durable records unreadable, possibly including the last record. */
  private damage(id: NodeId): void {
    const { stream } = this
    const member = this.world.member(id)
    // Few members get as far as a snapshot, so most of those lose it.
    if (choose(stream, 4) < 3 && member.engine.status.snapshot !== undefined) {
      member.snapshotUnreadable = true
      this.reach('snapshot lost')
    } else if (choose(stream, 2) === 0) {
      const first = 1 + choose(stream, Math.max(1, member.journal.length - 1))
      for (let many = choose(stream, 3); many >= 0; many--)
        if (first + many < member.journal.length) member.unreadable.add(first + many)
      this.reach('records lost')
    } else if (choose(stream, 3) === 0) {
      // A transient fault ends, and the records become readable again.
      member.unreadable.clear()
    }
  }

  /**
   * Ends all faults. The cluster must soon elect a leader, decide a new command on all members, and complete all
   * changes.
   */
  settle(): void {
    const { world } = this
    world.heal()
    world.options = { ...world.options, lost: 0, duplicated: 0 }
    this.startSome(() => true)
    const leaderStatus = (): ReturnType<typeof world.engine>['status'] => world.engine(world.leader() ?? 'a').status
    const electorate = (): NodeId[] => membersOf(leaderStatus().membership)
    let probe = 0
    const isEverywhere = (): boolean =>
      probe > 0 &&
      electorate().every((id) => world.member(id).machine.commands.some((command) => command.slice(1) === `${probe}`))
    for (let tries = 0; tries < 100 && !isEverywhere(); tries++) {
      const leader = world.leader()
      if (leader !== undefined && world.propose(leader, ++this.sequence)) probe = this.sequence
      this.runUntil(isEverywhere, 1)
    }
    if (this.lacksQuorum()) return this.reach('hopeless')
    assert(isEverywhere(), 'liveness: once healed, the cluster elects a leader and decides')
    const isDone = (): boolean => {
      const { membership, committedMembership, leading } = leaderStatus()
      return leading && membership === committedMembership && !isJoint(membership) && membership.joining.length === 0
    }
    assert(this.runUntil(isDone), 'liveness: membership changes must complete')
    const applied = (): string[] => electorate().map((id) => world.member(id).machine.commands.join())
    assert(
      this.runUntil(() => new Set(applied()).size === 1),
      'agreement: all members have applied the same commands',
    )
    this.met['answered'] = world.answered.size
    this.met['dropped'] = world.dropped.size
    this.met['installed'] = world.installed
    if (this.damaged !== undefined && !world.engine(this.damaged).status.repairing) this.reach('whole')
  }

  /** Runs until `condition` holds. Returns false after `tries` periods of four election timeouts. */
  private runUntil(condition: () => boolean, tries = 25): boolean {
    for (let left = tries; left > 0; left--) {
      if (this.dangers.stopsRemoved === true) this.stopRemoved()
      if (this.world.until(condition, 4 * electionTimeout)) return true
    }
    return false
  }

  /** Starts the members that the leader knows, and stops all other nodes. */
  private stopRemoved(): void {
    const { world } = this
    const leader = world.leader()
    if (leader === undefined) return this.startSome(() => true)
    const { membership, committedMembership } = world.engine(leader).status
    const known = new Set([...membersOf(membership), ...membersOf(committedMembership)])
    this.startSome((id) => known.has(id))
    for (const { id, up } of world.members.values()) if (up && !known.has(id)) world.crash(id)
  }

  /** Whether some member's membership has no quorum without the damaged member, which does not vote. */
  private lacksQuorum(): boolean {
    const { damaged, world } = this
    if (damaged === undefined || !world.engine(damaged).status.repairing) return false
    const others = Object.fromEntries(this.machines.filter((id) => id !== damaged).map((id) => [id, true]))
    return [...world.members.values()].some(({ engine }) => voteResult(engine.status.membership, others) !== 'won')
  }
}
