import { assert } from '../../core/index.ts'
import type {
  AnswersReads,
  ChangesMembership,
  Command,
  Decides,
  Environment,
  Index,
  InstallsSnapshots,
  Leads,
  LinkDelays,
  Membership,
  Milliseconds,
  NodeId,
  ReadId,
  SlowSyncs,
  SnapshotId,
  TakesSnapshots,
  Term,
} from '../../core/index.ts'

/** Everything that a consensus engine, such as Raft, may ask of the member in which it runs. */
export type EngineEnvironment<Message, Durable> = Environment<Message, Durable> &
  Decides &
  Leads &
  AnswersReads &
  ChangesMembership &
  InstallsSnapshots

/** A message or an action that is held back until the journal has synced its first `after` records. */
export type Held<Message> =
  | { readonly after: number; readonly to: NodeId; readonly message: Message }
  | { readonly after: number; readonly action: () => void }

/** An event that the engine has reported. The method of `Effects` with the same name says what each type means. */
export type Output =
  | { readonly type: 'decided'; readonly index: Index; readonly term: Term; readonly command: Command | undefined }
  | { readonly type: 'led' }
  | { readonly type: 'readable'; readonly id: ReadId; readonly index: Index }
  | { readonly type: 'unreadable'; readonly id: ReadId }
  | { readonly type: 'install'; readonly snapshot: SnapshotId }
  | { readonly type: 'takeSnapshot'; readonly snapshot: SnapshotId }
  | { readonly type: 'reconfigured'; readonly membership: Membership; readonly index: Index }

/** The journal, the network and the timers, as plain functions. */
export interface EffectsDependencies<Message, Durable> {
  readonly self: NodeId
  /** Appends a record to the journal. Returns the number of records appended so far, including this one. */
  append(record: Durable): number
  /** Sends a message to a peer. If it is `deferrable`, no client is waiting for it, and it may be delayed briefly. */
  transmit(to: NodeId, message: Message, deferrable: boolean): void
  setTimer(timer: string, delay: Milliseconds): void
  clearTimer(timer: string): void
  /** Returns a random number in [0, 1). */
  random(): number
  /** Measurements of the network, with which the engine adapts to distant peers. */
  readonly links?: LinkDelays
  /** Whether this non-voting member may become a voter now. */
  mayPromote?(learner: NodeId): boolean
  /** Measurements of the disks, with which the engine adapts to slow syncs. */
  readonly syncs?: Required<SlowSyncs>
  /** Called as soon as the engine decides a batch, before the decision is queued as an output. */
  decided?(index: Index, command: Command): void
}

/**
 * The consensus engine's only way to affect the world, in production and in the simulator alike. While the engine
 * handles a message or a timeout, it calls these methods to store records, send messages and report events. None of
 * them calls back into the engine. Events are queued as _outputs_, which the member processes after the engine has
 * returned.
 *
 * This class enforces the rule **durable before sent**: a message passed to `send` is held back until all records that
 * were persisted before it are synced, even if it is addressed to this member. A vote, for example, must not leave
 * while a crash could still make the voter forget it.
 *
 * The rule is kept by counting journal records. Suppose that 12 are `appended`, and the first 10 are `durable`, which
 * means synced to disk. A message that is sent now is held with `after: 12`, and `durableUpTo(12)` releases it.
 */
export class Effects<Message, Durable> implements EngineEnvironment<Message, Durable>, TakesSnapshots {
  readonly self: NodeId
  private readonly dependencies: EffectsDependencies<Message, Durable>
  /** What is waiting for the disk, in ascending order of `after`. */
  private held: Held<Message>[] = []
  /** The journal's record count after the last call of `persist`. */
  appended = 0
  /** The number of journal records that are synced. While it is below `appended`, messages are held back. */
  durable = 0
  /** The engine's messages to itself. The member delivers them after the engine has returned. */
  readonly inbox: Message[] = []
  /** The events that the engine has reported since the last call of `takeOutputs`. */
  outputs: Output[] = []

  constructor(dependencies: EffectsDependencies<Message, Durable>) {
    this.self = dependencies.self
    this.dependencies = dependencies
  }

  persist(record: Durable): void {
    this.appended = this.dependencies.append(record)
  }

  send(to: NodeId, message: Message): void {
    if (this.appended <= this.durable) this.deliver(to, message)
    else this.held.push({ after: this.appended, to, message })
  }

  /** Sends without waiting for the disk. It is for messages that promise nothing about this member's records. */
  sendAhead(to: NodeId, message: Message, deferrable = false): void {
    this.deliver(to, message, deferrable)
  }

  /** Sets the timer to a random delay between `min` and `max`. */
  setTimer(timer: string, min: Milliseconds, max: Milliseconds): void {
    this.dependencies.setTimer(timer, min + (max - min) * this.dependencies.random())
  }

  clearTimer(timer: string): void {
    this.dependencies.clearTimer(timer)
  }

  // Optional services. Where a dependency is missing, the engine is told that links and disks are fast.

  roundTrip(to: NodeId): Milliseconds {
    return this.dependencies.links?.roundTrip?.(to) ?? 0
  }

  /** How long the oldest entries on the link to this peer have been in transit. */
  backlog(to: NodeId): Milliseconds {
    return this.dependencies.links?.backlog?.(to) ?? 0
  }

  /** @internal */
  arrivingBytes(from: NodeId): number {
    return this.dependencies.links?.arrivingBytes?.(from) ?? 0
  }

  mayPromote(learner: NodeId): boolean {
    return this.dependencies.mayPromote?.(learner) ?? true
  }

  /** Whether this member is waiting for a disk that is known to be slow. */
  isSyncSlow(): boolean {
    return this.dependencies.syncs?.isSyncSlow() ?? false
  }

  /** How long a quorum of members currently needs to sync their disks. */
  quorumSyncTime(): Milliseconds {
    return this.dependencies.syncs?.quorumSyncTime() ?? 0
  }

  /** Extends a timer by the time that a quorum needs for this many syncs. */
  allowForSyncs(timer: string, syncs: number): void {
    this.dependencies.syncs?.allowForSyncs(timer, syncs)
  }

  /** Tells the leader that this follower is alive, while its response to the heartbeat number `round` awaits a sync. */
  sendSignOfLife(leader: NodeId, term: Term, round: number): void {
    this.dependencies.syncs?.sendSignOfLife(leader, term, round)
  }

  /** Returns a random integer from 0 to `alternatives - 1`. */
  choose(alternatives: number): number {
    return Math.floor(this.dependencies.random() * alternatives)
  }

  // Events, which are queued as outputs

  /** The log entry at `index` is committed. It has no `command` if it is one of the engine's own, such as a no-op. */
  decide(index: Index, term: Term, command: Command | undefined): void {
    if (command !== undefined) this.dependencies.decided?.(index, command)
    this.outputs.push({ type: 'decided', index, term, command })
  }

  /** The leader or the term has changed. */
  led(): void {
    this.outputs.push({ type: 'led' })
  }

  /** The reads of request `id` may be served once the state machine has applied the entry at `index`. */
  readable(id: ReadId, index: Index): void {
    this.outputs.push({ type: 'readable', id, index })
  }

  /** The engine could not confirm an index for the reads of request `id`. */
  unreadable(id: ReadId): void {
    this.outputs.push({ type: 'unreadable', id })
  }

  /** The entry at `index` has changed the cluster's membership. */
  reconfigured(membership: Membership, index: Index): void {
    this.outputs.push({ type: 'reconfigured', membership, index })
  }

  /** The state machine must replace its state with this snapshot. */
  install(snapshot: SnapshotId): void {
    this.outputs.push({ type: 'install', snapshot })
  }

  /** The state machine must save its current state as this snapshot. */
  takeSnapshot(snapshot: SnapshotId): void {
    this.outputs.push({ type: 'takeSnapshot', snapshot })
  }

  // The remaining methods are called by the member, not by the engine.

  /** Runs an action once everything persisted so far is durable. */
  onceDurable(action: () => void): void {
    this.onceSynced(this.appended, action)
  }

  /** Like `onceDurable`, but waits only until the number of durable records has reached `records`. */
  onceSynced(records: number, action: () => void): void {
    assert(records >= (this.held.at(-1)?.after ?? 0), 'effects wait for the disk in order')
    if (records <= this.durable) action()
    else this.held.push({ after: records, action })
  }

  /** Drops the messages to a peer that are still waiting for the disk. */
  dropHeld(to: NodeId): void {
    this.held = this.held.filter((held) => 'action' in held || held.to !== to)
  }

  takeOutputs(): readonly Output[] {
    const { outputs } = this
    this.outputs = []
    return outputs
  }

  /** Releases the messages and actions that waited for the first `count` records, which are now durable. */
  durableUpTo(count: number): void {
    assert(count >= this.durable, 'a durable record stays durable')
    this.durable = count

    let readyCount = 0
    while (readyCount < this.held.length && (this.held[readyCount]?.after ?? Infinity) <= count) readyCount++
    if (readyCount === 0) return

    for (const held of this.held.splice(0, readyCount)) this.release(held)
  }

  private release(held: Held<Message>): void {
    assert(held.after <= this.durable, 'a message leaves only after the records before it are durable')
    if ('action' in held) held.action()
    else this.deliver(held.to, held.message)
  }

  private deliver(to: NodeId, message: Message, deferrable = false): void {
    if (to === this.self) this.inbox.push(message)
    else this.dependencies.transmit(to, message, deferrable)
  }
}
