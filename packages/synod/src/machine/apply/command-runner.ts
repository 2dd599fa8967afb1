/**
 * Applies one command to the replicated state. A command passes through these steps:
 *
 * 1. It gets the next _command number_. Commands are counted from 1 in log order, whether they are applied or rejected.
 * 2. The user's code changes the _storage_, which holds the user's data. The change is tentative.
 * 3. The _guard_ decides whether the command is applied or rejected. Usually it is rejected if the code has thrown. But
 *    members may have different code, so the guard may first have them vote, or may halt this member.
 * 4. The change is committed or rolled back. The caller gets the _outcome_: the code's `answer`, or the error.
 *
 * A migration counts as a command too, and passes through the same steps. So does a run.
 *
 * @module
 */
import { assert, type Index } from '../../core/index.ts'
import type { CommandContext } from '../contract/command-context.ts'
import type { Place } from '../contract/guard.ts'
import { handlersOf } from '../declared/handlers.ts'
import { usualCommandRules, type CommandRules } from '../log/levels.ts'
import type { CommandOperation, Requested } from '../log/operations.ts'
import type { Outcome, Thrown } from '../values/outcome.ts'
import { checkSignedCall } from '../signed/call-check.ts'
import { readCommandBatch } from '../signed/batch.ts'
import type { SignedBatches } from '../signed/signed-batches.ts'
import type { CommandInputs, Entry, StateParts } from './state-parts.ts'
import { StorageFailure, type Storage } from '../contract/storage.ts'
import { clockMax } from '../system/limits.ts'
import { commitRequests, type Requests } from '../system/requests.ts'
import { bareThrown, thrownOf } from '../values/thrown.ts'
import { Transaction, type TransactionHost } from './transaction.ts'
import { decodeValue } from '../values/values.ts'

/** The operation has changed nothing, and must be performed again once the members have voted. */
export class Postponed extends Error {}

/** A command to apply, which comes from a caller or from a timer. */
type GivenCommand = Pick<CommandOperation, 'text' | 'time'> & CommandRules

/** The parts of `MachineState` that a command reads and changes. */
export interface CommandHost extends TransactionHost {
  readonly storage: Storage<unknown, unknown, unknown, unknown>
  /** The storage reads the flags of the current command from here. */
  readonly inForce: { command: CommandRules }
  /** The version of the user's machine, or 0 if it declares none. */
  readonly version: number
  /** Whether this member's code can run that version. */
  readonly isSupported: boolean
  readonly signedBatches: SignedBatches
  /** The effects that commands have requested and that are not yet performed, by ID. */
  readonly effects: Map<number, unknown>
  /** The ID of the latest effect. */
  lastEffect: number
  /** The number of the latest command. */
  commands: number
  /** The cluster's time. */
  clock: number
  /** Whether `clock` follows the voters' reports. The times that proposers give are then ignored. */
  readonly hasAgreedTime: boolean
  /**
   * A number that identifies the state after the last run. The next run's writes are valid only for the state on which
   * the leader recorded them, so any other change to the state must clear this.
   */
  lastRun: number | undefined
}

export class CommandRunner {
  /** What the last command has thrown on this member. Unlike its outcome, that has a stack trace. */
  lastError: unknown
  private readonly state: CommandHost
  private readonly parts: StateParts

  constructor(state: CommandHost, parts: StateParts) {
    this.state = state
    this.parts = parts
  }

  /**
   * Runs a command. `entry` is the log entry that holds it, possibly among others. `requests` holds changes to timers
   * that take effect together with the command.
   */
  applyCommand(entry: Entry, given: GivenCommand, requests?: Requests): Outcome {
    if (!this.state.isSupported) throw this.parts.code.unsupported(this.state.version)

    // Only version 0 can have commands that are not _strict_. A strict command is rejected for certain mistakes in the
    // user's code that the earliest releases let pass. Once the machine has a version, every command is made strict,
    // even one that was proposed before the upgrade.
    const rules = given.isStrict || this.state.version === 0 ? given : { ...given, isStrict: true }
    this.state.inForce.command = rules

    const command = decodeValue(given.text)
    const transaction = this.beginTransaction(entry, this.state.version, given.time, rules.isStrict)
    transaction.requests = requests
    return this.runUserCode(entry, transaction, (context) => this.state.storage.apply(command, context))
  }

  /** Applies the commands that a client has signed, unless the batch is forged or was applied before. */
  applySignedBatch(entry: Entry, text: string, time: number): void {
    const applyCommand = (command: string, signer: string): Outcome =>
      this.applySignedCommand(entry, command, time, signer)

    const outcomes = this.state.signedBatches.apply(readCommandBatch(text), applyCommand)

    // If the guard has halted this member, its outcomes are rejections that the other members may not share. The client
    // must not be told of those.
    if (outcomes === undefined || this.parts.guard?.hasStopped === true) return
    this.parts.observer?.batchApplied?.(text, outcomes)
  }

  private applySignedCommand(entry: Entry, text: string, time: number, signer: string): Outcome {
    const { code } = this.parts
    if (!this.state.isSupported) throw code.unsupported(this.state.version)

    // Only a machine that declares a version gives each command a time of its own.
    const commandTime = this.state.version === 0 ? undefined : time
    const transaction = this.beginTransaction(entry, this.state.version, commandTime)
    transaction.signer = signer
    this.state.inForce.command = usualCommandRules

    return this.runUserCode(entry, transaction, (context) => {
      // The command comes straight from a client. No member has checked it yet.
      const { name, input } = checkSignedCall(
        handlersOf(code.machine)?.at(this.state.version),
        'commands',
        decodeValue(text),
      )
      return this.state.storage.apply(input === undefined ? [name] : [name, input], context)
    })
  }

  /**
   * Finishes a call whose outcome is known without running the user's code, such as a retry that gets the stored
   * outcome of its first attempt. The call still takes a command number and passes through the guard, so that a
   * majority confirms a repeated rejection just like the first one.
   *
   * Returns `outcome`, or the guard's error if the guard rejects the command.
   */
  conclude(index: Index, outcome: Outcome): Outcome {
    const { guard } = this.parts

    // The guard calls `attempt` to learn what the command throws, and may hold a vote if there is an error. Here,
    // `attempt` runs nothing, and only reports the known rejection.
    //
    // A rejection that the log itself records (`isLogged`) is not reported. All members see the same outcome for it,
    // whatever their code, so they need no vote.
    const needsVotes = outcome.type === 'thrown' && outcome.isLogged !== true
    const attempt = (): Thrown | undefined => (needsVotes ? outcome : undefined)

    const place = { index, version: this.state.version, runsNoCode: true }
    const thrown = guard?.outcomeOf(this.state.commands + 1, attempt, place)

    this.state.commands++
    return thrown ?? outcome
  }

  /** Prepares a command or a migration that runs at this version. `time` is its proposer's clock. */
  beginTransaction({ index }: Entry, version: number, time: number | undefined, isStrict = true): Transaction {
    // The time never goes backward, and a command without a time keeps the current one.
    const proposed = this.state.hasAgreedTime ? undefined : time
    const now = Math.max(this.state.clock, Math.min(proposed ?? 0, clockMax))
    return new Transaction(this.state, index, version, now, isStrict)
  }

  /** Runs the user's code as the next command, and commits its change unless that is rejected. */
  runUserCode(entry: Entry, transaction: Transaction, change: (context: CommandContext<unknown>) => unknown): Outcome {
    const { withInputs } = this.parts
    assert(!transaction.isClosed, 'each attempt of a command has a new transaction')

    let answer: unknown
    const thrown = this.attemptChange(transaction, () => {
      const commandNumber = this.state.commands
      // Only a Byzantine proposer omits the entry's seed, and it could as well have chosen the empty one.
      const seed = (): string => `context ${entry.inputs?.seed ?? ''} ${commandNumber}`
      const context = transaction.contextFor(commandNumber, seed)
      try {
        if (withInputs === undefined) answer = change(context)
        else answer = withInputs(this.inputsAt(entry, transaction), () => change(context))
      } finally {
        transaction.isClosed = true
      }
    })
    if (thrown !== undefined) return thrown

    const isChanged = this.state.storage.commit()
    this.complete(isChanged, transaction.now, transaction.effects, transaction.requests)
    return transaction.isStrict ? { type: 'answer', answer, strict: true } : { type: 'answer', answer }
  }

  /** The time and the random seed that the user's code sees in `Date.now`, `Math.random` and the like. */
  private inputsAt({ inputs }: Entry, { version, now }: Transaction): CommandInputs {
    // An entry from an early release has no seed, and each member then uses its own random numbers. A Byzantine
    // proposer could exploit that, and omit the seed to make the others diverge. So under a Byzantine engine, a missing
    // seed counts as the empty one. That gives the proposer no new power, since it could choose any seed.
    const seed = inputs?.seed ?? (this.parts.options.isByzantine ? '' : undefined)

    // If the machine has a version, each command has a time of its own. Otherwise all share the time of their entry,
    // unless its proposer is not trusted with the time.
    const usesCommandTime = (version > 0 && seed !== undefined) || this.state.hasAgreedTime
    return { command: this.state.commands, time: usesCommandTime ? now : inputs?.time, seed }
  }

  /**
   * Makes a tentative change to the storage as the next command, and lets the guard decide on it.
   *
   * - If the command is accepted, this returns undefined, and the caller must commit or roll back.
   * - If it is rejected, the change is rolled back, and this returns the error.
   * - If the members must vote first, the change is rolled back, and this throws `Postponed`.
   *
   * `undo` replaces the storage's rollback.
   */
  attemptChange(place: Place, change: () => void, undo: () => void = this.rollBack): Thrown | undefined {
    const { guard, observer } = this.parts
    this.state.commands++
    this.lastError = undefined

    // The guard does not attempt a command that it knows to be rejected. There is then nothing to roll back.
    let isAttempted = false
    const attempt = (): Thrown | undefined => {
      isAttempted = true
      try {
        change()
        return undefined
      } catch (error) {
        if (error instanceof StorageFailure) throw error

        this.lastError = error
        observer?.thrown(error)
        // The error's code and data are stored only once the cluster's rules allow it.
        return this.state.rules.errorDetails ? thrownOf(error) : bareThrown(error)
      }
    }

    const thrown = guard === undefined ? attempt() : guard.outcomeOf(this.state.commands, attempt, place)
    assert(thrown !== undefined || isAttempted, 'the guard accepts a command only after it has attempted it')
    if (thrown !== undefined && isAttempted) undo()

    // A vote has begun. Give the command number back, because the command will take it again after the vote.
    if (thrown !== undefined && guard?.isWaiting === true) {
      this.state.commands--
      throw new Postponed()
    }

    this.state.lastRun = undefined
    return thrown
  }

  private readonly rollBack = (): void => this.state.storage.rollback()

  /**
   * Completes a command whose writes the storage has just kept, by adding the effects, timers and events that it has
   * requested. `isChanged` is false if the storage's state is certainly the same as before.
   */
  complete(
    isChanged: boolean,
    now: number,
    effects: readonly unknown[] | undefined,
    requested: Requested | undefined,
  ): void {
    const { observer } = this.parts

    // An interactive transaction has the time at which it began, and may be committed after a later one.
    this.state.clock = Math.max(this.state.clock, now)
    if (effects !== undefined) {
      for (const effect of effects) {
        this.state.lastEffect++
        this.state.effects.set(this.state.lastEffect, effect)
      }
    }
    if (requested !== undefined) commitRequests(this.state.system, requested, now)

    if (requested !== undefined && requested.events.length > 0) observer?.emitted?.()
    if (isChanged) observer?.changed()
  }
}
