import type { Halt } from '../core/index.ts'
import { handlersOf, type AnswerOf, type MachineApi, type ReadContext } from '../machine/index.ts'
import { abortable, abortedBefore } from './base/abort.ts'
import { namingErrorPage, withCallErrorPage } from './base/manual.ts'
import { changeTimers, failedTimers, type FailedTimer } from './operations/failed-timers.ts'
import { transferLeadership } from './operations/leadership-transfer.ts'
import {
  addMember,
  changeMember,
  listMembers,
  type AddMemberOptions,
  type MemberDetails,
  type PeerSettings,
} from './operations/membership.ts'
import { backUpReplica, type WriteBackup } from './backup/live-backup.ts'
import {
  checkCall,
  subscribeRules,
  type CallOptions,
  type CommandOptions,
  type ReadOptions,
} from './calls/call-options.ts'
import type { ClusterEvent, ReplicatedEvent } from './base/event-types.ts'
import { Calls, type CallTarget, type Commands, type Queries } from './calls/calls.ts'
import { metricsText, type ProcessFigures } from './monitoring/metrics.ts'
import type { Replica } from './replica.ts'
import { Selections } from './calls/selections.ts'
import type { HostCounters, ReplicatedMetrics } from './monitoring/replicated-metrics.ts'
import type { Emitted, SubscribeOptions } from './streams/subscriptions.ts'

/** How long `close` waits for a successor and for requests in flight. */
const graceMs = 3000

/** What the handle needs from the process or the simulation that has started its member. */
interface ReplicatedParts extends PeerSettings {
  readonly counters: () => HostCounters
  /** What only a real process can measure for `prometheusMetrics`, such as file sizes. Undefined in a simulation. */
  readonly figures?: ProcessFigures
  /** Transfers leadership, waits up to `graceMs` for requests in flight, saves the state, and stops the member. */
  readonly stop: (graceMs: number) => Promise<void>
  /** Undefined in a simulation. */
  readonly writeBackup?: WriteBackup
}

/** Gives the other parts of Synod the replica behind a user's handle. */
export function replicaOf(handle: Replicated<unknown, never, unknown>): Replica {
  return handle['replica']
}

/** This process's handle to a replicated state machine. `replicate` returns it. */
export class Replicated<State, Command, Result, Api extends MachineApi = MachineApi> implements AsyncDisposable {
  /**
   * One method for each of the machine's `commands`. It validates its input, proposes the command, and returns that
   * command's result. It throws `Rejected` or `Unknown`, as `propose` does.
   */
  readonly commands: Commands<Api>
  /**
   * One method for each of the machine's `queries`. It reads as `read` does, and throws `Rejected` if the query throws.
   */
  readonly queries: Queries<Api>
  /** @internal */
  readonly calls: Calls
  private readonly replica: Replica
  private readonly parts: ReplicatedParts
  /** Runs the `select` functions of reads. */
  private readonly selections: Selections
  /** Set by the first call of `close`. Later calls wait for the same promise. */
  private closing: Promise<unknown> | undefined

  /** @internal Use `replicate`. */
  constructor(replica: Replica, parts: ReplicatedParts) {
    this.replica = replica
    this.parts = parts
    this.selections = new Selections(replica.parts)

    // The code may declare a command for a version of the machine that the cluster does not use yet. A call of such a
    // command waits until the cluster has switched to that version.
    const untilVersion = async (allows: (version: number) => boolean): Promise<void> =>
      replica.versionSwitch.until(allows, replica.local.now() + replica.parts.timeout)

    // The errors of these functions name no page of the manual yet, because `calls` also serves remote clients.
    const target: CallTarget = {
      version: () => this.version,
      propose: (command, options) => replica.proposer.propose(command, options),
      read: (select, options) => this.readState(select, options),
    }

    this.calls = new Calls(handlersOf(replica.parts.code.machine), target, replica.execution, untilVersion)
    this.commands = this.calls.methods('commands') as Commands<Api>
    this.queries = this.calls.methods('queries') as Queries<Api>
  }

  /**
   * Proposes a command and returns the state machine's response. You can call it on any member. The command is applied
   * at most once, even if it is retried internally. If 5,000 commands are in flight on this member, it waits its turn.
   *
   * Throws `Rejected` if the command was not applied and never will be, and `Unknown` if it may have been applied or
   * may still be. The response may share objects with the member's state, so do not modify it.
   */
  propose(command: Command, options?: CommandOptions): Promise<AnswerOf<Result>> {
    const proposal = this.replica.proposer.propose(command, options) as Promise<AnswerOf<Result>>
    return namingErrorPage(proposal)
  }

  /**
   * The version of the machine that this member's state has. It never decreases while the member runs, so a command
   * that needs a version is safe to propose once this has reached it. It is 0 for a `Machine` without a version.
   */
  get version(): number {
    // A new cluster's state has version 0 until it switches to the code's first version, so report at least that one.
    return Math.max(this.replica.machine.state.version, this.replica.parts.code.versions[0] ?? 0)
  }

  /**
   * Returns the state, or the result of calling `select` on it. Do not modify the result. The read is linearizable
   * unless `options.consistency` is `local`. Throws `Rejected` if it times out or is aborted, or if the member has
   * stopped.
   */
  read(): Promise<State>
  /**
   * Returns the result of calling `select` on the state. Set `options.consistency` to `local` to allow a stale read.
   * `select` must be synchronous unless the state is immutable. It blocks the member, and no signal can interrupt it.
   */
  read<Selected>(select: (state: State, context: ReadContext) => Selected, options?: ReadOptions): Promise<Selected>
  read(
    select: (state: State, context: ReadContext) => unknown = (state) => state,
    options?: ReadOptions,
  ): Promise<unknown> {
    return namingErrorPage(this.readState(select, options))
  }

  /** @internal Like `read`, but its errors name no page of the manual, so that the caller can name its own. */
  async readState<Selected>(
    select: (state: State, context: ReadContext) => Selected,
    options: ReadOptions = {},
  ): Promise<Selected> {
    // A member that has stopped serves no reads, because its state may be wrong.
    const { refusal } = this.replica.local
    if (refusal !== undefined) throw refusal

    const isLocal = options.consistency === 'local'
    const { signal } = options
    if (signal?.aborted === true) throw abortedBefore(signal)

    const { reads, local } = this.replica
    const canReadAtOnce = isLocal && reads.servesLocally
    if (!canReadAtOnce) {
      const failure = await abortable(isLocal ? reads.untilLocal() : reads.untilLinearizable(), signal)
      // The member may also have stopped during the wait.
      const error = failure ?? local.refusal
      if (error !== undefined) throw error
    }

    // More commands may have been applied since the wait ended. The state, its version and the `position` of its newest
    // event must belong together, so all three are read here, with no `await` in between.
    const { position } = this.replica.machine.state
    return this.selections.run(() => select(this.state, { position }), this.version, signal) as Selected
  }

  private get state(): State {
    return this.replica.machine.state.storage.state as State
  }

  /**
   * Yields the current state and then each later state, in order. A reader that falls more than 1,000 states behind
   * misses the oldest ones. States are also skipped when the member catches up from a snapshot.
   *
   * A member that restarts or joins does not yield its history. It yields one state when it has replayed its own log,
   * and one when it has caught up with the cluster.
   *
   * A state that is changed in place, such as collections or a database, is always the same object. It is yielded once
   * for all commands since the reader's last turn, so read what you need from it before the next `await`.
   */
  changes({ signal }: CallOptions = {}): AsyncIterableIterator<State> {
    return this.replica.changes.from(signal) as AsyncIterableIterator<State>
  }

  /**
   * Yields the events that commands emit, in order and each once. It ends when its signal is aborted or the member is
   * closed. Throws `Rejected` if the next event is no longer kept, or if the member stops by itself.
   */
  subscribe(options: SubscribeOptions = {}): AsyncIterableIterator<Emitted<Api['event']>> {
    checkCall('subscribe', options, subscribeRules)
    return this.replica.subscriptions.from(options)
  }

  /**
   * Yields this member's current leader and condition, as far as they are known, and then each change of them. Like
   * `changes`, it ends after `close`, and throws `Rejected` if the member stops by itself.
   */
  events(options?: CallOptions): AsyncIterableIterator<ReplicatedEvent>
  /** With `all`, it also yields events of the whole cluster, such as its health and the switch to a new version. */
  events(options: CallOptions & { readonly all: boolean }): AsyncIterableIterator<ClusterEvent>
  events({ signal, all = false }: CallOptions & { readonly all?: boolean } = {}): AsyncIterableIterator<ClusterEvent> {
    return all ? this.replica.events.openFullStream(signal) : this.replica.events.openStream(signal)
  }

  /** Whether this member is running, has caught up with the log, and reaches a quorum. Use it for a readiness probe. */
  get ready(): boolean {
    return this.replica.events.isReady
  }

  /** The members of the cluster, according to the latest committed membership that this member knows. */
  get members(): readonly MemberDetails[] {
    return listMembers(this.replica)
  }

  /** Whether this member is the leader, as far as it knows. */
  get leads(): boolean {
    const { local } = this.replica

    // The engine of a member that has stopped keeps its last status.
    return local.refusal === undefined && local.status.leading
  }

  /**
   * Adds a member. It becomes a voter once it has caught up, unless `votes` is false. Start the new process with
   * `join: true`, and list all members in its `members` option. With `pbft`, a quorum of the members must make the same
   * call. Throws `Rejected` or `Unknown`, as `propose` does.
   */
  async addMember(name: string, address: string, options: AddMemberOptions = {}): Promise<void> {
    await namingErrorPage(addMember(this.replica, this.parts, name, address, options))
  }

  /**
   * Makes a non-voting member a voter. Throws `Rejected` with the code `not-caught-up` if it lags behind the leader.
   * With `pbft`, a quorum of the members must make the same call.
   */
  async promoteMember(name: string): Promise<void> {
    await namingErrorPage(changeMember(this.replica, 'promote', name))
  }

  /**
   * Removes a member. That member stops when it learns of its removal, and can never rejoin with its old data. With
   * `pbft`, a quorum of the members must make the same call. Throws `Rejected` or `Unknown`, as `propose` does.
   */
  async removeMember(name: string): Promise<void> {
    await namingErrorPage(changeMember(this.replica, 'remove', name))
  }

  /**
   * Makes another voter the leader: the one named, or else the best healthy one. Call it on the leader. It resolves
   * once the successor leads, or at once if that is already so. Throws `Rejected` if the transfer cannot begin, and
   * `Unknown` if it has not succeeded after five election timeouts.
   */
  async transferLeadership(name?: string): Promise<void> {
    await namingErrorPage(transferLeadership(this.replica, name))
  }

  /**
   * Finalizes a Synod upgrade that `holdUpgrade` has kept reversible. Members can then no longer run an earlier
   * release. With `pbft`, most voters must make the same call. Throws `Rejected` if a member still runs an earlier
   * release, and `Unknown` after a timeout. It is safe to repeat.
   */
  async finalizeUpgrade(): Promise<void> {
    const { levelRaiser, local, parts } = this.replica
    const failure = await levelRaiser.finalize(local.now() + parts.timeout)
    if (failure !== undefined) throw withCallErrorPage(failure)
  }

  /**
   * Lists the timers whose command has thrown an error, and then those that wait for a missing command: the oldest
   * 1,000 of each. The read is linearizable. Throws `Rejected` if it times out.
   */
  async failedTimers(): Promise<FailedTimer[]> {
    return namingErrorPage(failedTimers(this.replica))
  }

  /**
   * Makes up to 2,000 failed timers due again, and returns the names that it has found. It does not wait for their
   * commands. Throws `Rejected` or `Unknown`, as `propose` does.
   */
  async retryTimers(names: readonly string[]): Promise<string[]> {
    return namingErrorPage(changeTimers(this.replica, 'retryTimers', names))
  }

  /**
   * Deletes up to 2,000 failed or waiting timers, and returns the names that it has found. Throws `Rejected` or
   * `Unknown`, as `propose` does.
   */
  async dropTimers(names: readonly string[]): Promise<string[]> {
    return namingErrorPage(changeTimers(this.replica, 'dropTimers', names))
  }

  /**
   * Writes a backup that contains every command that completed before the call, while commands continue. Call it on any
   * member. It replaces only an earlier backup of the same history, once the new one is complete and durable. Restore it
   * with `restoreFromBackup`. A process writes one backup at a time, and a destination that hangs does not block the
   * member.
   *
   * Throws `Rejected` if no quorum responds, the signal's reason if it is aborted, and otherwise the error that ended
   * the backup. None of these stops the member, unless the backup finds the member's own files damaged.
   */
  async backup(file: string, { signal }: CallOptions = {}): Promise<void> {
    const { writeBackup } = this.parts
    if (writeBackup === undefined) throw new TypeError('a simulated member cannot write a backup')
    await backUpReplica(this.replica, writeBackup, file, signal)
  }

  /** Returns this member's metrics in Prometheus's text format. Serve them as `text/plain; version=0.0.4`. */
  prometheusMetrics(): string {
    return metricsText(this.replica, this.parts.figures)
  }

  /** Returns a few of this member's counters and gauges as numbers. `prometheusMetrics` has more. */
  metrics(): ReplicatedMetrics {
    const { local, machine, proposer } = this.replica
    const { term, decided } = local.status
    return {
      term,
      leads: this.leads ? 1 : 0,
      decidedIndex: decided,
      commands: machine.state.commands,
      sessions: machine.state.sessions.count,
      waitingEffects: machine.state.effects.size,
      waitingCalls: local.callsInFlight + proposer.count,
      ...this.parts.counters(),
    }
  }

  /**
   * Resolves when the member has stopped. The value is undefined after `close`, or the reason if the member stopped by
   * itself, for example after a disk failure.
   */
  get closed(): Promise<Halt | undefined> {
    return this.replica.closed
  }

  /**
   * Transfers leadership, waits up to 3 seconds for calls in flight, saves the state, and releases the directory and
   * the port. Except with PBFT, the next start runs none of the applied commands again. With `archive`, the
   * leader also uploads the last changes, and waits up to 6 seconds for the store. A single member waits up to a minute
   * for a large snapshot that is advancing.
   */
  async close(): Promise<void> {
    const { replica } = this
    // This only announces the stop to the replica, which hands over the commands that were just proposed.
    replica.closing()

    // A member that has halted is already being shut down by the code that started it, which may first have to save its
    // state. In that case, only wait for the end.
    const hasHalted = replica.local.refusal !== undefined
    this.closing ??= hasHalted ? replica.closed : this.stopGracefully()
    await this.closing
  }

  private async stopGracefully(): Promise<undefined> {
    const { replica, parts } = this
    const stop = async (): Promise<void> => {
      await parts.stop(graceMs)
      replica.halted(undefined)
    }

    await (replica.archiver?.closeAround(stop) ?? stop())
    replica.stopped(undefined)
  }

  /** Calls `close`, for `await using`. */
  async [Symbol.asyncDispose](): Promise<void> {
    return this.close()
  }
}
