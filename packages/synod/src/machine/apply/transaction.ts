import type { Index } from '../../core/index.ts'
import type { Place } from '../contract/guard.ts'
import { handlersOf } from '../declared/handlers.ts'
import type { Rules } from '../log/levels.ts'
import type { MachineCode } from './machine-code.ts'
import { predictableRandom, secretRandom } from './random.ts'
import { throwMissingSigner } from '../values/missing-signer.ts'
import { plainText } from '../values/plain-value.ts'
import type { CommandContext } from '../contract/command-context.ts'
import { storedOutcomes } from '../values/stored-outcomes.ts'
import { Requests } from '../system/requests.ts'
import type { SystemState } from '../system/system-state.ts'
import { checkValue, decodeValue, encodeValue } from '../values/values.ts'

/** The parts of the replicated state that a context uses. */
export interface TransactionHost {
  readonly code: MachineCode
  /** Holds the timers and events. */
  readonly system: SystemState
  /** The behaviors that all members have agreed on. */
  readonly rules: Rules
}

/**
 * One command or migration while it runs. The user's code gets a _context_, through which it can request timers, events
 * and effects. This class creates that context, and collects the requests. `MachineState` adds them to the state only
 * if the command is committed.
 */
export class Transaction implements Place {
  /** The index of the log entry that holds the command. It is 0 if there is none, as when the leader runs it first. */
  readonly index: Index
  /** The version of the user's machine that runs it. */
  readonly version: number
  /** The command's time, in milliseconds since 1970. It is the same on all members. */
  readonly now: number
  /**
   * Whether effects may contain values beyond JSON, such as a `Map` or a `Date`. This is false only for commands in the
   * format of the earliest releases.
   */
  readonly isStrict: boolean
  /** The requested effects. The list is created on first use, because most commands request none. */
  effects: unknown[] | undefined = undefined
  /** The timers and events that the command has asked for. Also created on first use. */
  requests: Requests | undefined = undefined
  /** Under PBFT, the public key of the client that has signed the command. */
  signer: string | undefined = undefined
  /** Set once the user's code has returned. */
  isClosed = false
  private readonly host: TransactionHost

  constructor(host: TransactionHost, index: Index, version: number, now: number, isStrict: boolean) {
    this.host = host
    this.index = index
    this.version = version
    this.now = now
    this.isStrict = isStrict
  }

  /**
   * Creates the context. Users destructure it, so its functions are closures and not methods. Its random numbers come
   * from `seed`, or from `commandNumber` below the rule `secretRandom`.
   */
  contextFor(commandNumber: number, seed: () => string): CommandContext<unknown> {
    const { now, signer } = this
    const { rules, system } = this.host
    const effect = (requested: unknown): void => this.addEffect(requested)

    // At version 0, the user's code never sees the context. Only the storage uses it, to pass on the effects that
    // `apply` has returned.
    if (this.version === 0)
      return { now, effect, random: unavailable, schedule: unavailable, cancel: unavailable, emit: unavailable }

    const isSigned = signer !== undefined
    const context: CommandContext<unknown> = {
      now,
      effect,
      random: rules.secretRandom ? secretRandom(seed) : predictableRandom(commandNumber, now),
      schedule: (name, at, scheduled) => this.schedule(name, at, scheduled),
      cancel: (name) => this.requestsWhileRunning().cancel(name),
      emit: (event) => this.requestsWhileRunning().emit(event),
      signer,
      isSigned,
    }

    // No value can stand for a missing signer. Undefined equals a missing owner, and anything else passes a check for
    // undefined. So the command gets none.
    if (!isSigned && system.options.isByzantine && rules.requiredSigner)
      Object.defineProperty(context, 'signer', { get: throwMissingSigner })
    return context
  }

  private addEffect(effect: unknown): void {
    // Snapshots keep effects for the next leader, so an effect must be storable. Each of these calls throws if it is
    // not. `plainText` allows only JSON, and its result is not needed.
    if (this.isStrict) checkValue(effect, 'effect')
    else plainText(effect, 'effect')

    // PBFT allows no effects, because the member that performs one may be faulty. It could invent an effect, or skip
    // one.
    if (this.host.system.options.isByzantine) throw new TypeError(storedOutcomes.noEffects)

    // Store a copy, made by encoding and decoding, because the effect may be part of a state that changes in place.
    this.effects ??= []
    this.effects.push(decodeValue(encodeValue(effect, 'effect')))
  }

  private schedule(name: string, at: number | Date, command: unknown): void {
    // `handlerOf` is called only because it throws for an unknown command. A misspelled name would otherwise show only
    // when the timer fires. A machine that does not declare its commands by name has no `handlers`.
    const handlers = handlersOf(this.host.code.machine)?.at(this.version)
    handlers?.handlerOf(command)

    this.requestsWhileRunning().schedule(name, at, command)
  }

  private requestsWhileRunning(): Requests {
    if (this.isClosed) throw new TypeError('a context can be used only while its command runs')

    this.requests ??= new Requests(this.host.system, this.host.rules)
    return this.requests
  }
}

function unavailable(): never {
  throw new TypeError('a machine without a version has no context')
}
