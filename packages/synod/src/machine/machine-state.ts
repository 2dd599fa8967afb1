import { random, seeded, type Index, type RandomState } from '../core/index.ts'
import { asLenient, isStrict, withDialectsMark, withDialectsOf } from './command-marks.ts'
import { addReport, type DigestSchedule } from './digests.ts'
import { extraSumsKeeperOf } from './extra-sums.ts'
import { handlersOf } from './handlers.ts'
import type { MachineCode } from './machine-code.ts'
import { parseNote, type InputsNote } from './notes.ts'
import type { CommandOperation, Operation } from './operations.ts'
import type { OutcomeGuard } from './outcome-guard.ts'
import { plainText } from './plain-value.ts'
import { Sessions, type Outcome, type Thrown } from './sessions.ts'
import type { Head } from './snapshot.ts'
import { StorageFailure, type CommandContext, type Storage, type StorageOptions } from './storage.ts'
import { storedOutcomes } from './stored-outcomes.ts'
import { callDigestOf } from './system/call-digest.ts'
import { clockMax, systemLimits, type SystemLimits } from './system/limits.ts'
import type { Attempt } from './system/outcome-text.ts'
import { Requests } from './system/requests.ts'
import { SystemState } from './system/system-state.ts'
import { bareThrown, thrownOf } from './thrown.ts'
import { checkValue, decodeValue, encodeValue } from './values.ts'

/** Receives a machine's events. It is called inside the member, and must not call the member. */
export interface MachineObserver {
  /** Called when a command or a snapshot has changed the state. */
  changed(): void
  /** Called when `apply` throws, either to reject a command or because of a bug. */
  thrown(error: unknown): void
  /** Called when the cluster has switched to a version, or with the error if the migration has thrown here. */
  migrated(version: number, failure?: { readonly error: unknown }): void
  /** Called when the state has reached a version above 0, through the log, a snapshot or the storage's files. */
  reachedKind(kind: string): void
  /** Called when this member applies the entry that finalizes the Synod upgrade. */
  finalized?(): void
  /** Called when a command has emitted events. */
  emitted?(): void
  /** Called when a timer's command is rejected. The timer no longer exists. */
  timerRejected?(name: string, command: unknown, thrown: Thrown): void
}

/** What the platform's clock and random functions return during a command. Earlier releases send neither. */
export interface CommandInputs {
  readonly command: number
  readonly time: number | undefined
  readonly seed: string | undefined
}

export interface StateParts {
  readonly code: MachineCode
  readonly options: StorageOptions
  /** Keeps commands applied or rejected when `apply` changes. */
  readonly guard?: OutcomeGuard
  readonly observer?: MachineObserver
  /** See `TimedTable`. */
  readonly indexSeed?: number
  readonly limits?: SystemLimits | undefined
  /** Runs `apply` or a migration. */
  readonly withInputs?: (inputs: CommandInputs, change: () => unknown) => unknown
}

/** The log entry to which an operation belongs. */
export interface Entry {
  readonly index: Index
  /** Whether the commands of version 0 follow the rules of earlier releases, even if they are marked as strict. */
  readonly isLenient: boolean
  /** Number of its operations that are performed. */
  done: number
  inputs: InputsNote | undefined
}

/** The operation has changed nothing, and must be performed again once the guard stops waiting. */
export class Postponed extends Error {}

/** What a command has requested through its context. */
interface Outputs {
  readonly effects: unknown[]
  /** Most commands have none. */
  requests: Requests | undefined
  readonly version: number
  isClosed: boolean
}

/** The replicated state, which is the user's storage with sessions, effects and a version, and its operations. */
export class MachineState {
  /** How many commands were applied or rejected. A migration counts as one. */
  commands = 0
  /** The cluster's version. Before the first command, it may be older than all that this code supports. */
  version = 0
  /** The time of the latest command that was applied. */
  clock = 0
  /** Whether the log has finalized the Synod upgrade. Until then, build d088bcb2 can read and apply everything. */
  isFinalized = false
  sessions: Sessions = new Sessions()
  /** Effects that are not yet performed, by ID. */
  effects: Map<number, unknown> = new Map()
  lastEffect = 0
  schedule: DigestSchedule = { next: 1, reports: [] }
  /** The entry with the newest migration that this process has run. It is not replicated. */
  lastMigrationIndex: Index | undefined
  system: SystemState
  readonly storage: Storage<unknown, unknown, unknown, unknown>
  private readonly parts: StateParts

  constructor(parts: StateParts) {
    this.parts = parts
    this.storage = parts.code.machine.open({ ...parts.options, isFinalized: () => this.isFinalized })
    const { options, limits = systemLimits, indexSeed: seed = 0 } = parts
    const isSaved = this.storage.files !== undefined
    this.system = new SystemState({ isSaved, isByzantine: options.isByzantine, limits, seed })
  }

  /** The position of the newest event. */
  get position(): string {
    return this.system.events.position
  }

  /** Whether this code can run the cluster's version. */
  get isSupported(): boolean {
    return this.parts.code.versions.includes(this.version)
  }

  /** The kind of the state. Undefined at version 0, whose data is the same as in earlier releases. */
  get kind(): string | undefined {
    return this.version === 0 ? undefined : this.parts.code.kinds.get(this.version)
  }

  private setVersion(version: number): void {
    this.version = version
    if (this.kind !== undefined) this.parts.observer?.reachedKind(this.kind)
  }

  /** Throws `Postponed`, or a `StorageFailure` if the member must halt. */
  perform(operation: Operation, entry: Entry): Outcome | undefined {
    switch (operation.type) {
      case 'open':
        this.sessions.open(operation.member, operation.opening)
        return undefined
      case 'command': {
        const { session, sequence, lowest, text } = operation
        if (session === 0) this.readNote(entry, text)
        return this.sessions.once(session, sequence, lowest, () => this.call(entry, operation))
      }
      case 'fire':
        this.fire(entry, operation.time, operation.isAmongDialects)
        return undefined
      case 'performed':
        this.effects.delete(operation.effect)
        return undefined
      case 'digest':
        addReport(this.schedule, operation.digest, this.commands)
        return undefined
      case 'upgrade':
        if (operation.version > this.version) this.upgrade(entry, operation.version, operation.time, operation.kind)
        return undefined
      case 'finalize':
        if (!this.isFinalized) this.finalize(entry)
        return undefined
    }
  }

  private finalize({ index }: Entry): void {
    // It counts like a migration. If its number belonged to a rejected command, build d088bcb2 would skip it as failed.
    if (this.commands > 0) {
      this.commands++
      this.parts.guard?.outcomeOf(this.commands, () => undefined, { index, version: this.version })
    }
    this.isFinalized = true
    this.parts.observer?.finalized?.()
  }

  private readNote(entry: Entry, text: string): void {
    const note = parseNote(text)
    if (note?.type === 'inputs' && entry.done === 0) entry.inputs = note
    if (note?.type === 'compare' && note.reset === true) extraSumsKeeperOf(this.storage)?.resetRunningSum()
  }

  private inputsAt({ inputs: note }: Entry, version: number, now: number): CommandInputs {
    // A Byzantine member must not make the others diverge by omitting the seed, which it could choose anyway.
    const seed = note?.seed ?? (this.parts.options.isByzantine ? '' : undefined)
    return { command: this.commands, time: version > 0 && seed !== undefined ? now : note?.time, seed }
  }

  /** Applies a command, unless its client or its key already has an outcome. */
  private call(entry: Entry, operation: CommandOperation): Outcome {
    const { text, time, key, client } = operation
    if (key === undefined && client === undefined) return this.command(entry, text, time)

    const { keys, clients } = this.system
    const conclude = (outcome: Outcome): Outcome => this.conclude(entry, outcome)
    const plain: Attempt = { apply: () => this.command(entry, text, time), conclude }
    const keyed = key === undefined ? plain : { apply: () => keys.once(key, text, this.clock, plain), conclude }
    if (client === undefined) return keyed.apply()

    const digest = this.parts.options.isByzantine ? callDigestOf(operation) : undefined
    return clients.once(client, this.commands, keyed, digest)
  }

  /**
   * Whether the outcome that `perform` has returned may be reported to the operation's caller. A Byzantine member cannot
   * use another member's session, but it can use any client's ID.
   */
  mayReport(operation: Operation, outcome: Outcome | undefined): boolean {
    if (!this.parts.options.isByzantine || outcome === undefined) return true
    if (operation.type !== 'command' || operation.client === undefined) return true
    return this.system.clients.isVerified(outcome)
  }

  /** A known outcome counts as a command too, so that a majority confirms a repeated rejection like the first one. */
  private conclude({ index }: Entry, outcome: Outcome): Outcome {
    const { guard } = this.parts
    const attempt = (): Thrown | undefined => (outcome.type === 'thrown' ? outcome : undefined)
    const thrown = guard?.outcomeOf(this.commands + 1, attempt, { index, version: this.version })
    if (guard?.isWaiting === true) throw new Postponed()
    this.commands++
    return thrown ?? outcome
  }

  private fire(entry: Entry, time: number, isAmongDialects: boolean): void {
    const { timers } = this.system
    const timer = timers.first()
    if (timer === undefined || timer.time > Math.max(this.clock, time)) return
    // The command may set a timer with the same name again.
    const requests = new Requests(this.system, this.isFinalized)
    requests.cancel(timer.name)
    const outcome = this.command(entry, isAmongDialects ? withDialectsMark(timer.value) : timer.value, time, requests)
    if (outcome.type !== 'thrown' || this.parts.guard?.hasStopped === true) return
    timers.deleteFirst()
    this.parts.observer?.timerRejected?.(timer.name, decodeValue(timer.value), outcome)
  }

  private command(entry: Entry, text: string, time: number | undefined, requests?: Requests): Outcome {
    if (!this.isSupported) throw this.parts.code.unsupported(this.version)
    const command = decodeValue(text)
    const strict = this.version > 0 || (isStrict(text) && !entry.isLenient)
    return this.transaction(entry, this.version, { time, strict, requests }, (context) =>
      this.storage.apply(command, strict ? withDialectsOf(text, context) : asLenient(context)),
    )
  }

  /** A migration is guarded like a command, so one that has failed is not revived by a replay with fixed code. */
  private upgrade(entry: Entry, version: number, time: number, kind: string): void {
    const { code, guard, observer } = this.parts
    const hasFailed = this.commands > 0 && guard?.isRejected(this.commands + 1) === true
    if (!hasFailed) code.checkKind('the log', version, kind)
    if (this.commands === 0) return this.beginAt(version, time)
    const isKnown = code.kinds.get(version) === kind
    if (!isKnown && !hasFailed) throw code.unsupported(version)
    const outcome = this.transaction(entry, version, { time, strict: true }, (context) => {
      if (!isKnown) throw new Error(`the migration to version ${version} has failed`)
      try {
        return this.storage.migrate(version, context)
      } catch (error) {
        if (!(error instanceof StorageFailure)) observer?.migrated(version, { error })
        throw error
      }
    })
    if (outcome.type === 'thrown') return
    this.setVersion(version)
    this.lastMigrationIndex = entry.index
    observer?.migrated(version)
  }

  /** Migrates a trial copy, which belongs to no log, to the newest version. Returns the error if that fails. */
  tryMigration(time: number): Thrown | undefined {
    const version = Math.max(...this.parts.code.versions)
    const entry = { index: 0, isLenient: false, done: 0, inputs: undefined }
    const outcome = this.transaction(entry, version, { time, strict: true }, (context) =>
      this.storage.migrate(version, context),
    )
    return outcome.type === 'thrown' ? outcome : undefined
  }

  /** A cluster without commands has nothing to migrate, so its members need not know any earlier version. */
  private beginAt(version: number, time: number): void {
    const { code, observer } = this.parts
    if (code.isOlderThan(version)) throw code.unsupported(version)
    this.setVersion(version)
    this.clock = Math.min(time, clockMax)
    if (!this.isSupported) return
    this.storage.reset(version)
    observer?.changed()
  }

  /** Runs a tentative change of the storage as the next command, and then commits it or rolls it back. */
  private transaction(
    entry: Entry,
    version: number,
    { time, strict, requests }: { time: number | undefined; strict: boolean; requests?: Requests | undefined },
    change: (context: CommandContext<unknown>) => unknown,
  ): Outcome {
    const { guard, observer, withInputs } = this.parts
    this.commands++
    const now = Math.max(this.clock, Math.min(time ?? 0, clockMax))
    const outputs: Outputs = { effects: [], requests, version, isClosed: false }
    let answer: unknown
    let isAttempted = false
    const attempt = (): Thrown | undefined => {
      isAttempted = true
      try {
        const run = (): unknown => change(this.contextFor(now, strict, outputs))
        answer = withInputs === undefined ? run() : withInputs(this.inputsAt(entry, version, now), run)
        return undefined
      } catch (error) {
        if (error instanceof StorageFailure) throw error
        observer?.thrown(error)
        return this.isFinalized ? thrownOf(error) : bareThrown(error)
      }
    }
    const place = { index: entry.index, version }
    const thrown = guard === undefined ? attempt() : guard.outcomeOf(this.commands, attempt, place)
    outputs.isClosed = true
    if (thrown !== undefined) {
      if (isAttempted) this.storage.rollback()
      if (guard?.isWaiting !== true) return thrown
      this.commands--
      throw new Postponed()
    }
    const isChanged = this.storage.commit()
    this.clock = now
    for (const effect of outputs.effects) this.effects.set(++this.lastEffect, effect)
    if (outputs.requests?.commit(now) === true) observer?.emitted?.()
    if (isChanged) observer?.changed()
    return strict ? { type: 'answer', answer, strict } : { type: 'answer', answer }
  }

  private requestsIn(outputs: Outputs): Requests {
    if (outputs.isClosed) throw new TypeError('a context can be used only while its command runs')
    return (outputs.requests ??= new Requests(this.system, this.isFinalized))
  }

  private contextFor(now: number, strict: boolean, outputs: Outputs): CommandContext<unknown> {
    return {
      now,
      random: randomOf(this.commands, now),
      effect: (effect) => {
        // Snapshots store effects for the next leader.
        if (strict) checkValue(effect, 'effect')
        else plainText(effect, 'effect')
        // The receiver could not tell whether the sender is faulty, nor the other members whether it was sent.
        if (this.parts.options.isByzantine) throw new TypeError(storedOutcomes.noEffects)
        // A copy, because it may be part of a state that changes in place.
        outputs.effects.push(decodeValue(encodeValue(effect, 'effect')))
      },
      schedule: (name, at, command) => {
        // Otherwise a misspelled name would show only when the timer fires.
        handlersOf(this.parts.code.machine)?.at(outputs.version)?.handlerOf(command)
        this.requestsIn(outputs).schedule(name, at, command)
      },
      cancel: (name) => this.requestsIn(outputs).cancel(name),
      emit: (event) => this.requestsIn(outputs).emit(event),
    }
  }

  headWith(sessions: Head['sessions'], effects: Head['effects']): Head {
    const { commands, lastEffect, schedule, version, clock, kind } = this
    return {
      commands,
      lastSession: this.sessions.newest,
      sessions,
      lastEffect,
      effects,
      digests: { ...schedule },
      ...(version > 0 && { version, clock }),
      ...(kind !== undefined && { kind }),
      ...(this.isFinalized && { finalized: true }),
    }
  }

  replace(head: Head, system: SystemState): void {
    this.system = system
    this.setVersion(head.version ?? 0)
    this.clock = head.clock ?? 0
    this.isFinalized = head.finalized === true
    this.commands = head.commands
    this.sessions = Sessions.read(head.sessions, head.lastSession)
    this.lastEffect = head.lastEffect
    this.effects = new Map(head.effects)
    this.schedule = { ...head.digests }
  }
}

/** Returns the random source of a command. Its numbers are part of the replicated state, so they must never change. */
function randomOf(command: number, clock: number): () => number {
  let state: RandomState | undefined
  return () => {
    if (state === undefined) {
      const [a, b] = [seeded(command), seeded(clock % 2 ** 32)]
      state = { x: a.x, y: a.y ^ b.z, z: a.z ^ b.y, w: (a.w ^ b.x) | 1 }
    }
    return random(state)
  }
}
