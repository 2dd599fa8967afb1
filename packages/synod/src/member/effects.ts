import { assert } from '../core/index.ts'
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
} from '../core/index.ts'

/** The environment that a member gives its engine. */
export type EngineEnvironment<Message, Durable> = Environment<Message, Durable> &
  Decides &
  Leads &
  AnswersReads &
  ChangesMembership &
  InstallsSnapshots

/** A message or an action that waits until the first `after` records of the journal are durable. */
export type Held<Message> =
  | { readonly after: number; readonly to: NodeId; readonly message: Message }
  | { readonly after: number; readonly action: () => void }

/** An event that a handler reported. The member processes these in order, after the handler has returned. */
export type Output =
  | { readonly type: 'decided'; readonly index: Index; readonly term: Term; readonly command: Command | undefined }
  | { readonly type: 'led' }
  | { readonly type: 'readable'; readonly id: ReadId; readonly index: Index }
  | { readonly type: 'unreadable'; readonly id: ReadId }
  | { readonly type: 'install'; readonly snapshot: SnapshotId }
  | { readonly type: 'takeSnapshot'; readonly snapshot: SnapshotId }
  | { readonly type: 'reconfigured'; readonly membership: Membership; readonly index: Index }

/** The functions that carry out the effects of a protocol's handlers. */
export interface EffectsDependencies<Message, Durable> {
  readonly self: NodeId
  /** Returns the number of records appended so far, including this one. */
  append(record: Durable): number
  /** See `Environment.sendAhead` for `deferrable`. */
  transmit(to: NodeId, message: Message, deferrable: boolean): void
  setTimer(timer: string, delay: Milliseconds): void
  clearTimer(timer: string): void
  random(): number
  readonly links?: LinkDelays
  mayPromote?(learner: NodeId): boolean
  readonly syncs?: Required<SlowSyncs>
  /** Called inside the handler, before the decision is queued. */
  decided?(index: Index, command: Command): void
}

/**
 * A protocol's environment, which is the same in production and in the simulator. It collects the effects that a
 * handler requests, and never calls back into the handler. **Durable before sent**: a message passed to `send` is held
 * until all records persisted before it are durable, even if it is addressed to this member.
 */
export class Effects<Message, Durable> implements EngineEnvironment<Message, Durable>, TakesSnapshots {
  readonly self: NodeId
  private readonly dependencies: EffectsDependencies<Message, Durable>
  /** In the order of `after`. */
  private held: Held<Message>[] = []
  /** The number of journal records up to the last one that was persisted here. */
  appended = 0
  /** The number of journal records that are durable. */
  durable = 0
  /** This member's messages to itself that are ready for delivery. */
  readonly inbox: Message[] = []
  /** The member drains these after each handler. */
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

  // Optional services. A host that lacks one behaves as if links and disks were fast.

  roundTrip(to: NodeId): Milliseconds {
    return this.dependencies.links?.roundTrip?.(to) ?? 0
  }

  backlog(to: NodeId): Milliseconds {
    return this.dependencies.links?.backlog?.(to) ?? 0
  }

  mayPromote(learner: NodeId): boolean {
    return this.dependencies.mayPromote?.(learner) ?? true
  }

  isSyncSlow(): boolean {
    return this.dependencies.syncs?.isSyncSlow() ?? false
  }

  quorumSyncTime(): Milliseconds {
    return this.dependencies.syncs?.quorumSyncTime() ?? 0
  }

  allowForSyncs(timer: string, syncs: number): void {
    this.dependencies.syncs?.allowForSyncs(timer, syncs)
  }

  sendSignOfLife(leader: NodeId, term: Term, round: number): void {
    this.dependencies.syncs?.sendSignOfLife(leader, term, round)
  }

  /** Returns a random integer from 0 to `alternatives - 1`. */
  choose(alternatives: number): number {
    return Math.floor(this.dependencies.random() * alternatives)
  }

  // Events, which are queued as outputs

  decide(index: Index, term: Term, command: Command | undefined): void {
    if (command !== undefined) this.dependencies.decided?.(index, command)
    this.outputs.push({ type: 'decided', index, term, command })
  }

  /** The leader or the term has changed. */
  led(): void {
    this.outputs.push({ type: 'led' })
  }

  readable(id: ReadId, index: Index): void {
    this.outputs.push({ type: 'readable', id, index })
  }

  unreadable(id: ReadId): void {
    this.outputs.push({ type: 'unreadable', id })
  }

  reconfigured(membership: Membership, index: Index): void {
    this.outputs.push({ type: 'reconfigured', membership, index })
  }

  install(snapshot: SnapshotId): void {
    this.outputs.push({ type: 'install', snapshot })
  }

  takeSnapshot(snapshot: SnapshotId): void {
    this.outputs.push({ type: 'takeSnapshot', snapshot })
  }

  // The methods for the member

  /** Runs an action once everything persisted so far is durable. */
  onceDurable(action: () => void): void {
    this.onceSynced(this.appended, action)
  }

  /** Runs an action once the journal's first `records` are durable. */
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

    let ready = 0
    while (ready < this.held.length && (this.held[ready]?.after ?? Infinity) <= count) ready++
    if (ready === 0) return

    for (const held of this.held.splice(0, ready)) this.release(held)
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
