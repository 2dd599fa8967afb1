import type { Index, LogEngine, Membership, NodeId, SnapshotId, TimerName } from '../../src/core/index.ts'

// One member of an `EngineWorld`, the small simulator for log engines: its engine, its disk and its state machine, and
// what a sync, a crash and a start do to them.

/** The view of one engine that invariants receive. */
export interface EngineNode<State> {
  readonly id: NodeId
  /** The state in memory. */
  readonly state: State
  /** The state that would survive a power failure. */
  readonly durable: State
  /** The number of times that the engine has started. */
  readonly incarnation: number
}

/** The state machine of each member. It just lists the decided commands, each as origin and sequence, such as "a17". */
export interface Machine {
  applied: Index
  readonly commands: string[]
}

export function copyOf({ applied, commands }: Machine): Machine {
  return { applied, commands: [...commands] }
}

/** A disk sync in progress. */
interface Sync {
  readonly beganAt: number
  readonly endsAt: number
  /** How many records are durable when it ends. */
  through: number
}

/** One member: an engine, with the simulated disk, timers and state machine around it. */
export interface EngineMember<State, Message, Durable> extends EngineNode<State> {
  engine: LogEngine<State, Message, Durable>
  /** An engine that is never started. It restores each synced record, and so holds the durable state. */
  shadow: LogEngine<State, Message, Durable>
  up: boolean
  incarnation: number
  /** All records that the engine has persisted. The first `synced` of them are durable. */
  journal: Durable[]
  synced: number
  syncing: Sync | undefined
  /** Outgoing messages that wait until the first `after` records are durable. */
  held: { readonly after: number; readonly to: NodeId; readonly message: Message }[]
  /** The deadline of each timer. */
  readonly timers: Map<TimerName, number>
  machine: Machine
  /** Snapshots that the engine has requested, and whose completion has not been reported yet. */
  pendingSnapshots: SnapshotId[]
  /** Disk damage, which a test may set: the positions in `journal` of the records that a start cannot read. */
  readonly unreadable: Set<number>
  /** Disk damage, which a test may set: whether the next start finds the snapshot's file gone. */
  snapshotUnreadable: boolean
}

/** Returns a stopped member, whose journal has only the record of this membership. */
export function stoppedMember<State, Message, Durable>(
  id: NodeId,
  membership: Membership,
  createEngine: () => LogEngine<State, Message, Durable>,
): EngineMember<State, Message, Durable> {
  const engine = createEngine()
  const bootstrap = engine.bootstrap(membership)
  const shadow = createEngine()
  shadow.restore(bootstrap)

  return {
    id,
    engine,
    shadow,
    get state(): State {
      return this.engine.state
    },
    get durable(): State {
      return this.shadow.state
    },
    up: false,
    incarnation: 0,
    journal: [bootstrap],
    synced: 1,
    syncing: undefined,
    held: [],
    timers: new Map(),
    machine: { applied: 0, commands: [] },
    pendingSnapshots: [],
    unreadable: new Set(),
    snapshotUnreadable: false,
  }
}

/** Gives a member new engines, which recover their state from its journal. They are told of any damage to the disk. */
export function recoverFromDisk<State, Message, Durable>(
  member: EngineMember<State, Message, Durable>,
  createEngine: () => LogEngine<State, Message, Durable>,
): void {
  member.engine = createEngine()
  member.shadow = createEngine()

  for (const engine of [member.engine, member.shadow]) {
    for (const [position, record] of member.journal.entries()) {
      if (member.unreadable.has(position)) engine.lost('records')
      else engine.restore(record)
    }
    if (member.snapshotUnreadable) engine.lost('snapshot')
  }
  member.snapshotUnreadable = false
}

/** Stops a member, and discards all that was in progress. Only the first `keep` unsynced records survive. */
export function cutPower<State, Message, Durable>(member: EngineMember<State, Message, Durable>, keep: number): void {
  member.up = false
  member.journal.length = Math.min(member.journal.length, member.synced + keep)
  member.synced = member.journal.length
  member.syncing = undefined
  member.held = []
  member.pendingSnapshots = []
  member.timers.clear()
}

/** Makes the first `through` records durable. Returns the held messages that have waited for them. */
export function makeDurable<State, Message, Durable>(
  member: EngineMember<State, Message, Durable>,
  through: number,
): readonly { readonly to: NodeId; readonly message: Message }[] {
  for (const record of member.journal.slice(member.synced, through)) member.shadow.restore(record)
  member.synced = through
  member.syncing = undefined

  const released = member.held.filter(({ after }) => after <= through)
  member.held = member.held.filter(({ after }) => after > through)
  return released
}
