import {
  membersOf,
  Rejected,
  type Failure,
  type Halt,
  type Logger,
  type MembershipChange,
  type NodeId,
  type SnapshotSource,
} from '../core/index.ts'
import type { AnswerOf, ContentSums, OutcomeGuard, ReplicatedMachine } from '../machine/index.ts'
import { addressIn, readContact } from '../member/index.ts'
import { withResolvers } from '../platform/with-resolvers.ts'
import { abortable, abortedBefore } from './abort.ts'
import { sendInputs } from './ambient/entry-inputs.ts'
import { Changes } from './changes.ts'
import { ClusterClock, type ClockNotes } from './cluster-clock.ts'
import { CommandMarks } from './command-marks.ts'
import { Comparison } from './comparison.ts'
import type { Quarantine } from './divergence/quarantine.ts'
import { Effects, type Perform } from './effects.ts'
import { Events, type ReplicatedEvent } from './events.ts'
import { LeaderTransfers } from './leader-transfers.ts'
import { harmless, MemberCalls, type MemberHost } from './member-calls.ts'
import { checkName, nameIn } from './names.ts'
import { newcomerOf, type Newcomer } from './newcomer.ts'
import { Proposer } from './proposer.ts'
import { Rejections } from './rejections.ts'
import { Upgrades } from './upgrades.ts'

/** How long a backup waits for a comparison. A large immutable state is compared too rarely to insist on one. */
const backupComparisonMs = 5000

/** Options for a call that can be cancelled. */
export interface CallOptions {
  /** Stops the call from waiting. A command that was already sent may still be applied. */
  readonly signal?: AbortSignal
}

/** Options for `Replicated.read`. */
export interface ReadOptions extends CallOptions {
  /**
   * With `linearizable` (the default), the state includes every command that completed on any member before the call.
   * With `local`, the read returns this member's state, which may be stale. After a restart, a local read waits until
   * the member has replayed its log.
   */
  readonly consistency?: 'linearizable' | 'local'
}

/** Options for `Replicated.addMember`. */
export interface AddMemberOptions {
  /** The new member's Ed25519 public key in PEM format. Required with `pbft`, and not allowed with other engines. */
  readonly publicKey?: string
  /**
   * Set this to false for a non-voting member. It applies every command and serves all calls, but never leads and does
   * not count toward a quorum. A cluster can have 16 of them. Default: true.
   */
  readonly votes?: boolean
}

/** Describes one member of the cluster. */
export interface MemberDetails {
  /** The member's key in the `members` option, or the name given to `addMember`. */
  readonly name: string
  /** The member's address, as `host:port`. */
  readonly address: string
  /** False for a non-voting member, and for a new voter that is still catching up. */
  readonly votes: boolean
  /** Whether it is the leader, as far as this member knows. */
  readonly leads: boolean
}

/** The result of `Replicated.metrics`. All counters except `commands` restart at zero when this member starts. */
export interface ReplicatedMetrics {
  /** The current term. */
  readonly term: number
  /** 1 if this member is the leader, otherwise 0. */
  readonly leads: number
  /** The last log index that is known to be committed. */
  readonly decidedIndex: number
  /** Number of commands applied since the cluster was created. */
  readonly commands: number
  /** Number of open sessions. Each member opens one to deduplicate its commands. */
  readonly sessions: number
  /** Number of effects that are not yet recorded as performed. */
  readonly waitingEffects: number
  /** Number of requests in flight on this member. */
  readonly waitingCalls: number
  /** How often this member learned of a new leader. */
  readonly leaderChanges: number
  /** Number of bytes written to the journal. */
  readonly journalBytes: number
  /** Number of journal syncs. */
  readonly journalSyncs: number
  /** Total time spent in journal syncs, in seconds. */
  readonly journalSyncSeconds: number
}

export interface ReplicatedParts<State, Command, Result> {
  readonly host: MemberHost
  readonly machine: ReplicatedMachine<State, Command, Result>
  readonly outcomes: OutcomeGuard
  readonly contents: ContentSums
  readonly quarantine: Quarantine
  readonly clockNotes: ClockNotes
  /** Publishes the versions that this member supports. */
  readonly advertise: (versions: readonly number[]) => void
  readonly perform: Perform<never> | undefined
  readonly concurrentEffects?: number | undefined
  readonly log: Logger
  /** How long a call waits for its outcome, in milliseconds. */
  readonly timeout: number
  /** `https` if the members use TLS. */
  readonly scheme: 'http' | 'https'
  /** Undefined in a simulation. */
  readonly writeBackup?: (
    file: string,
    open: () => Promise<SnapshotSource>,
    signal: AbortSignal | undefined,
    approve: () => Promise<void>,
  ) => Promise<void>
  /** Describes a new member if members sign their messages. Throws a `TypeError` if its key is unusable. */
  readonly signingNewcomer?: ((name: string, url: string, publicKey: string | undefined) => Newcomer) | undefined
}

/** This process's handle to a replicated state machine. `replicate` returns it. */
export class Replicated<State, Command, Result> implements AsyncDisposable {
  private readonly parts: ReplicatedParts<State, Command, Result>
  private readonly calls: MemberCalls
  private readonly proposer: Proposer
  private readonly rejections: Rejections
  private readonly clock: ClusterClock
  private readonly upgrades: Upgrades
  private readonly feed: Changes<State>
  private readonly monitor: Events
  private readonly transfers: LeaderTransfers
  private readonly comparison: Comparison
  private readonly effects: Effects<never> | undefined
  private readonly end = withResolvers<Halt | undefined>()
  /** Calls that wait for the next call of `advance`. */
  private readonly paused: (() => void)[] = []
  private closing: Promise<void> | undefined
  private hasWarned = false

  /** @internal Use `replicate`. */
  constructor(parts: ReplicatedParts<State, Command, Result>) {
    const { host, machine, perform, log } = parts
    this.parts = parts
    this.calls = new MemberCalls(host)
    this.rejections = new Rejections(host, this.calls, parts.outcomes)
    const marks = new CommandMarks(
      () => host.member.status.membership,
      () => machine.version,
    )
    sendInputs(host)
    this.clock = new ClusterClock(parts, this.calls)
    this.clock.onChecked = () => this.proposer.schedule()
    this.upgrades = new Upgrades(parts, this.calls, this.clock)
    this.proposer = new Proposer(this.calls, host, this.rejections, marks, parts.timeout, this.upgrades)
    this.comparison = new Comparison(parts, this.calls)
    this.proposer.obstacle = () =>
      this.comparison.problem ??
      (machine.version === 0 || this.clock.read() ? undefined : 'no quorum of the members has confirmed the time')
    if (perform !== undefined) {
      const { concurrentEffects: concurrency = 16 } = parts
      this.effects = new Effects({ host, calls: this.calls, machine, perform, concurrency, log })
    }
    this.feed = new Changes(
      host,
      () => machine.state,
      () => this.comparison.problem !== undefined,
    )
    this.calls.onCompleted = () => this.feed.caughtUp()
    this.monitor = new Events(
      host,
      () => this.upgrades.isReady,
      () => this.comparison.problem,
    )
    this.transfers = new LeaderTransfers(host, this.calls)
    machine.observer = {
      changed: (state) => this.feed.add(state),
      thrown: (error) => log.debug('`apply` threw an error', { error }),
      migrated: (version, failure) => this.upgrades.migrated(version, failure),
    }
  }

  /**
   * Proposes a command and returns the state machine's response. You can call it on any member. The command is applied
   * at most once, even if it is retried internally. If 5,000 commands are in flight on this member, it waits its turn.
   *
   * Throws `Rejected` if the command was not applied and never will be, and `Unknown` if it may have been applied or
   * may still be. The response may share objects with the member's state, so do not modify it.
   */
  propose(command: Command, options?: CallOptions): Promise<AnswerOf<Result>> {
    return this.proposer.propose(command, options?.signal) as Promise<AnswerOf<Result>>
  }

  /**
   * The version of the machine that this member's state has. It never decreases while the member runs, so a command
   * that needs a version is safe to propose once this has reached it. It is 0 for a `Machine` without a version.
   */
  get version(): number {
    const { version, versions } = this.parts.machine
    return Math.max(version, versions[0] ?? 0)
  }

  /**
   * Returns the state, or the result of calling `select` on it. Do not modify the result. The read is linearizable
   * unless `options.consistency` is `local`. Throws `Rejected` if it times out or is aborted, or if the member has
   * stopped.
   */
  async read(): Promise<State>
  /** Returns the result of calling `select` on the state. Set `options.consistency` to `local` to allow a stale read. */
  async read<Selected>(select: (state: State) => Selected, options?: ReadOptions): Promise<Selected>
  async read(select: (state: State) => unknown = (state) => state, options: ReadOptions = {}): Promise<unknown> {
    const { machine } = this.parts
    // A stopped member serves no reads: it may have stopped because its state is wrong.
    const { refusal } = this.calls
    if (refusal !== undefined) throw refusal
    const isLocal = options.consistency === 'local'
    if (isLocal && this.servesLocally) return select(machine.state)
    const read = await abortable(isLocal ? this.afterReplay() : this.linearizableState(), options.signal, abortedBefore)
    if (read instanceof Error) throw read
    return select(read.state)
  }

  private get servesLocally(): boolean {
    return this.parts.host.member.replay.isComplete && this.comparison.problem === undefined
  }

  /** If the member cannot tell from its own disk which commands it had applied, it must ask the leader. */
  private async afterReplay(): Promise<{ readonly state: State } | Failure> {
    await new Promise<void>((resolve) => this.parts.host.member.replay.whenSettled(resolve))
    return this.calls.refusal ?? (this.servesLocally ? { state: this.parts.machine.state } : this.linearizableState())
  }

  private async linearizableState(): Promise<{ readonly state: State } | Failure> {
    return this.linearizable(() => this.parts.machine.state)
  }

  /** Calls `take` inside the member, when the state is recent enough. */
  private async linearizable<Taken>(take: () => Taken): Promise<{ readonly state: Taken } | Failure> {
    const { host, timeout } = this.parts
    const until = host.now() + timeout
    const failure = this.upgrades.isReady ? undefined : await this.upgrades.ready(until)
    if (failure !== undefined) return failure
    for (;;) {
      const read = await this.calls.read(() => this.comparison.problem ?? { state: take() })
      if (!(read instanceof Error)) {
        if (typeof read.state !== 'string') return read.state
        if (host.now() >= until) return new Rejected(read.state, { code: 'no-leader' })
        if (this.calls.refusal === undefined) await new Promise<void>((resume) => this.paused.push(resume))
        continue
      }
      if (read.detail.code !== 'timeout') return harmless(read)
      if (host.now() < until) continue
      return new Rejected(`${read.message}: this member reaches no quorum, or has not caught up`, { code: 'no-leader' })
    }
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
    return this.feed.from(signal)
  }

  /**
   * Yields this member's current leader and condition, as far as they are known, and then each change of them. Like
   * `changes`, it ends after `close`, and throws `Rejected` if the member stops by itself.
   */
  events({ signal }: CallOptions = {}): AsyncIterableIterator<ReplicatedEvent> {
    return this.monitor.from(signal)
  }

  /** Whether this member is running, has caught up with the log, and reaches a quorum. Use it for a readiness probe. */
  get ready(): boolean {
    return this.monitor.isReady
  }

  /** The members of the cluster, according to the latest committed membership that this member knows. */
  get members(): readonly MemberDetails[] {
    const { committedMembership, leader } = this.parts.host.member.status
    const { voters, contacts } = committedMembership
    return membersOf(committedMembership).map((id) => {
      const [url = ''] = readContact(contacts[id]).peerUrls
      const address = url.replace(/^https?:\/\//, '')
      return { name: nameIn(id), address, votes: voters.includes(id), leads: id === leader }
    })
  }

  /** Whether this member is the leader, as far as it knows. */
  get leads(): boolean {
    return this.parts.host.member.status.leading
  }

  /**
   * Adds a member. It becomes a voter once it has caught up, unless `votes` is false. Start the new process with `join: true`, and
   * list all members in its `members` option. With `pbft`, a quorum of the members must make the same call. Throws
   * `Rejected` or `Unknown`, as `propose` does.
   */
  async addMember(name: string, address: string, { publicKey, votes = true }: AddMemberOptions = {}): Promise<void> {
    const { host, scheme, signingNewcomer } = this.parts
    checkName(name)
    if (typeof votes !== 'boolean') throw new TypeError('votes must be true or false')
    const url = `${scheme}://${address}`
    if (addressIn(url) === undefined) throw new Rejected(`${address} is not host:port`, { code: 'malformed' })
    const known = this.members.find((member) => member.name === name || member.address === address)
    if (known !== undefined)
      throw new Rejected(`member ${known.name} at ${known.address} already exists`, { code: 'exists' })
    if (signingNewcomer === undefined && publicKey !== undefined)
      throw new TypeError('publicKey: only the pbft engine uses signing keys')
    const newcomer = signingNewcomer?.(name, url, publicKey) ?? newcomerOf(name, url, host.random())
    await this.change({ type: votes ? 'addVoter' : 'addLearner', ...newcomer })
  }

  /**
   * Makes a non-voting member a voter. Throws `Rejected` with the code `not-caught-up` if it lags behind the leader.
   * With `pbft`, a quorum of the members must make the same call.
   */
  async promoteMember(name: string): Promise<void> {
    await this.change({ type: 'promote', id: this.idOf(name) })
  }

  /**
   * Removes a member. That member stops when it learns of its removal, and can never rejoin with its old data. With
   * `pbft`, a quorum of the members must make the same call. Throws `Rejected` or `Unknown`, as `propose` does.
   */
  async removeMember(name: string): Promise<void> {
    await this.change({ type: 'remove', id: this.idOf(name) })
  }

  /**
   * Makes another voter the leader: the one named, or else the most up-to-date one. Call it on the leader. It resolves
   * once the successor leads, or at once if that is already so. Throws `Rejected` if the transfer cannot begin, and
   * `Unknown` if it has not succeeded after five election timeouts.
   */
  async transferLeadership(name?: string): Promise<void> {
    const failure = await this.transfers.transfer(name === undefined ? undefined : this.idOf(name))
    if (failure !== undefined) throw failure
  }

  private idOf(name: string): NodeId {
    const id = membersOf(this.parts.host.member.status.committedMembership).find((member) => nameIn(member) === name)
    if (id === undefined) throw new Rejected(`member ${name} does not exist`, { code: 'unknown-member' })
    return id
  }

  private async change(change: MembershipChange): Promise<void> {
    const outcome = await this.calls.change([change])
    // The engines name a member by its ID, which callers never see.
    if (outcome instanceof Rejected)
      throw new Rejected(outcome.message.replaceAll(change.id, nameIn(change.id)), outcome.detail)
    if (outcome instanceof Error) throw outcome
  }

  /**
   * Writes a backup that contains every command that completed before the call, while commands continue. Call it on any
   * member. The file is replaced only once the new backup is complete and durable. Restore it with `restoreFromBackup`.
   *
   * Throws `Rejected` if no quorum responds, the signal's reason if it is aborted, and otherwise the error that ended
   * the backup. None of these stops the member, unless the backup finds the member's own files damaged.
   */
  async backup(file: string, { signal }: CallOptions = {}): Promise<void> {
    const { machine, writeBackup } = this.parts
    if (writeBackup === undefined) throw new TypeError('a simulated member cannot write a backup')
    let commands = 0
    const open = async (): Promise<SnapshotSource> => {
      const reading = this.linearizable(() => (signal?.aborted === true ? undefined : beginBackup(machine)))
      const read = await abortable(reading, signal, abortedBefore)
      if (read instanceof Error || read.state === undefined) throw signal?.aborted === true ? signal.reason : read
      if (read.state instanceof Error) throw read.state
      commands = machine.commands
      return read.state
    }
    await writeBackup(file, open, signal, async () => this.approveBackup(commands, signal))
  }

  /** A member that has just diverged does not know it yet, and must not replace a good backup with its state. */
  private async approveBackup(commands: number, signal: AbortSignal | undefined): Promise<void> {
    const { host, log } = this.parts
    const until = host.now() + backupComparisonMs
    while (this.comparison.isPendingFor(commands)) {
      signal?.throwIfAborted()
      const { refusal } = this.calls
      if (refusal !== undefined) throw refusal
      if (host.now() >= until) {
        const { problem } = this.comparison
        if (problem !== undefined) throw new Rejected(problem, { code: 'no-leader' })
        return log.warn('the backup contains recent commands whose results the members have not compared yet')
      }
      await new Promise<void>((resume) => this.paused.push(resume))
    }
  }

  /** Returns this member's counters and gauges, for export to your monitoring system. */
  metrics(): ReplicatedMetrics {
    const { host, machine } = this.parts
    const { term, leading, decided } = host.member.status
    return {
      term,
      leads: leading ? 1 : 0,
      decidedIndex: decided,
      commands: machine.commands,
      sessions: machine.sessions.count,
      waitingEffects: machine.effects.size,
      waitingCalls: this.calls.count + this.proposer.count,
      ...host.counters(),
    }
  }

  /**
   * Resolves when the member has stopped. The value is undefined after `close`, or the reason if the member stopped by
   * itself, for example after a disk failure.
   */
  get closed(): Promise<Halt | undefined> {
    return this.end.promise
  }

  /** Transfers leadership, waits up to 3 seconds for calls in flight, and releases the directory and the port. */
  async close(): Promise<void> {
    // Commands that were proposed in this tick count as in flight.
    this.proposer.advance()
    this.monitor.stop()
    this.closing ??= this.parts.host.stop().then(() => this.stopped(undefined))
    return this.closing
  }

  /** Calls `close`, for `await using`. */
  async [Symbol.asyncDispose](): Promise<void> {
    return this.close()
  }

  /** @internal Called periodically, outside the member. */
  advance(): void {
    this.proposer.advance()
    this.monitor.advance()
    this.feed.advance()
    if (this.ready) this.feed.caughtUp()
    this.transfers.advance()
    if (this.parts.machine.stored !== undefined) this.parts.host.enter(() => this.parts.machine.verify())
    this.comparison.advance()
    this.rejections.advance()
    this.clock.advance()
    this.upgrades.advance()
    for (const resume of this.paused.splice(0)) resume()
    if (this.comparison.problem === undefined) this.effects?.advance()
    else this.effects?.end()
    if (this.effects !== undefined || this.hasWarned || this.parts.machine.effects.size === 0) return
    this.hasWarned = true
    this.parts.log.error('`apply` returned effects, but they cannot be performed: set the `perform` option')
  }

  /** @internal The member has halted, and responds to no more calls. */
  halted(reason: Halt): void {
    this.calls.end(`this member has stopped: ${reason.message}`)
    // The host closes a halted member, and may first have to save its state.
    this.closing ??= this.closed.then(() => undefined)
    this.monitor.stop()
    this.proposer.schedule()
    this.rejections.schedule()
    this.upgrades.release()
  }

  /** @internal The member has stopped, and released its directory and its port. */
  stopped(reason: Halt | undefined): void {
    const why = reason === undefined ? 'this member was closed' : `this member has stopped: ${reason.message}`
    this.calls.end(why)
    for (const resume of this.paused.splice(0)) resume()
    this.proposer.schedule()
    this.rejections.schedule()
    this.upgrades.release()
    this.feed.end(reason === undefined ? undefined : why)
    this.monitor.end(reason === undefined ? undefined : why)
    this.transfers.advance()
    this.effects?.end()
    this.end.resolve(reason)
    this.closing ??= Promise.resolve()
  }
}

/** Returns an error instead of throwing it, which inside the member would halt it. */
function beginBackup(machine: { backup(): SnapshotSource }): SnapshotSource | Error {
  try {
    return machine.backup()
  } catch (error) {
    return error instanceof Error ? error : new Error(String(error))
  }
}
