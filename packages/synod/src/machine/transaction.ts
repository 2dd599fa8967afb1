import { random, seeded, type Index, type RandomState } from '../core/index.ts'
import type { Place } from './guard.ts'
import { handlersOf } from './handlers.ts'
import type { Rules } from './log/levels.ts'
import type { MachineCode } from './machine-code.ts'
import { plainText } from './plain-value.ts'
import type { CommandContext } from './storage.ts'
import { storedOutcomes } from './stored-outcomes.ts'
import { Requests } from './system/requests.ts'
import type { SystemState } from './system/system-state.ts'
import { checkValue, decodeValue, encodeValue } from './values.ts'

/** The parts of the replicated state that a context uses. */
export interface TransactionHost {
  readonly code: MachineCode
  readonly system: SystemState
  readonly rules: Rules
}

/**
 * One command or migration while it runs. It creates the context that the user's code gets, and collects the effects,
 * timers and events that the code requests. `MachineState` adds those to the state only if the command is committed.
 */
export class Transaction implements Place {
  readonly index: Index
  /** The version whose code runs. */
  readonly version: number
  readonly now: number
  /** True for all but some commands of a machine without a version. Their effects must be JSON, without `Map` or `Date`. */
  readonly isStrict: boolean
  /** Most commands request neither effects, nor timers and events. */
  effects: unknown[] | undefined = undefined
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
   * `command` is the command's number, which seeds `random`. Callers destructure the context, so its functions cannot be
   * methods.
   */
  contextFor(command: number): CommandContext<unknown> {
    const { now } = this
    const effect = (requested: unknown): void => this.addEffect(requested)

    // The `apply` of version 0 gets no context. Only its storage does, for the effects of a `reply`.
    if (this.version === 0) return { now, effect, random: unused, schedule: unused, cancel: unused, emit: unused }

    return {
      now,
      effect,
      random: randomOf(command, now),
      schedule: (name, at, scheduled) => this.schedule(name, at, scheduled),
      cancel: (name) => this.openRequests().cancel(name),
      emit: (event) => this.openRequests().emit(event),
      signer: this.signer,
    }
  }

  private addEffect(effect: unknown): void {
    // Throw now if the effect cannot be stored, because snapshots keep effects for the next leader.
    if (this.isStrict) checkValue(effect, 'effect')
    else plainText(effect, 'effect')

    // PBFT has no effects: a receiver could not tell whether the sender is faulty, nor the others whether it was sent.
    if (this.host.system.options.isByzantine) throw new TypeError(storedOutcomes.noEffects)

    // A copy, because it may be part of a state that changes in place.
    this.effects ??= []
    this.effects.push(decodeValue(encodeValue(effect, 'effect')))
  }

  private schedule(name: string, at: number | Date, command: unknown): void {
    // `handlerOf` throws if the command is not declared. Otherwise a misspelled name would show only when the timer fires.
    handlersOf(this.host.code.machine)?.at(this.version)?.handlerOf(command)
    this.openRequests().schedule(name, at, command)
  }

  private openRequests(): Requests {
    if (this.isClosed) throw new TypeError('a context can be used only while its command runs')

    this.requests ??= new Requests(this.host.system, this.host.rules)
    return this.requests
  }
}

function unused(): never {
  throw new TypeError('a machine without a version has no context')
}

/** Returns the random source of a command. Its numbers are part of the replicated state, so they must never change. */
export function randomOf(command: number, clock: number): () => number {
  let state: RandomState | undefined

  return () => {
    // Most commands never ask, so the generator is seeded on first use.
    if (state === undefined) {
      const a = seeded(command)
      const b = seeded(clock % 2 ** 32)
      // Mix the words of both generators. The `| 1` keeps the state from being all zeros.
      state = { x: a.x, y: a.y ^ b.z, z: a.z ^ b.y, w: (a.w ^ b.x) | 1 }
    }
    return random(state)
  }
}
