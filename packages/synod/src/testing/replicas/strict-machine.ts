import { isInstance } from '../../core/index.ts'
import { canonicalText, encodeValue, PlainMachine, plainText, Reply, storageMachineOf } from '../../machine/index.ts'
import type { AnyMachine, CommandContext, Definition, StorageMachine } from '../../machine/index.ts'
import { rewindCommand } from '../../replicate/ambient/command-scope.ts'
import { nondeterminism } from './nondeterminism.ts'
import { repeatable, type Fault } from './repeatable.ts'
import { strictStorageMachine } from './strict-storage.ts'

/** The result or the exception of one run of a user's function, with a text by which two runs are compared. */
type Attempt = { readonly text: string } & ({ readonly result: unknown } | { readonly error: unknown })

/**
 * Wraps the machine of a `simulateReplicas` test to report, through `fault`, bugs that members would notice only much
 * later. It calls `spendTime` once for each command, to charge its simulated duration. A machine with an immutable state
 * is checked in this file, and one with its own storage in strict-storage.ts.
 */
export function strictMachine(
  given: AnyMachine<unknown, never, unknown, unknown, unknown>,
  fault: Fault,
  spendTime: () => void,
): StorageMachine<unknown, unknown, unknown, unknown> {
  const machine = storageMachineOf(given)
  if (!(machine instanceof PlainMachine)) return strictStorageMachine(machine, fault, spendTime)

  const definitions = machine.definitions.map((definition) => new StrictDefinition(definition, fault, spendTime))
  return new PlainMachine(definitions, machine.handlers)
}

/**
 * Freezes states so that mutation throws, runs each command and migration twice to compare the results, and checks that
 * each state survives a snapshot.
 */
class StrictDefinition implements Definition {
  readonly version: number
  readonly source: string
  readonly migration: string
  readonly snapshot?: (state: unknown) => Iterable<unknown>
  readonly restore?: (pieces: readonly unknown[]) => unknown
  private readonly machine: Definition
  private readonly fault: Fault
  private readonly spendTime: () => void

  constructor(machine: Definition, fault: Fault, spendTime: () => void) {
    this.version = machine.version
    this.source = machine.source
    this.migration = machine.migration
    this.machine = machine
    this.fault = fault
    this.spendTime = spendTime

    if (machine.snapshot !== undefined) this.snapshot = (state) => machine.snapshot?.(state) ?? []
    if (machine.restore !== undefined) this.restore = (pieces) => deepFreeze(machine.restore?.(pieces))
  }

  initial(): unknown {
    return deepFreeze(this.machine.initial())
  }

  apply(state: unknown, command: unknown, context: CommandContext<unknown>): unknown {
    this.spendTime()
    const at = `at the command ${encodeValue(command, 'command')}`
    return this.runTwice('apply', at, context, (given) => this.machine.apply(state, command, given))
  }

  migrate(state: unknown, context: CommandContext<unknown>): unknown {
    const { machine } = this
    if (machine.migrate === undefined) return state

    const at = `in the migration to version ${this.version}`
    return this.runTwice('migrate', at, context, (given) => machine.migrate?.(state, given))
  }

  /** Reports a fault if two runs differ, or throw a TypeError. `at` describes the occasion for those reports. */
  private runTwice(
    name: string,
    at: string,
    context: CommandContext<unknown>,
    run: (given: CommandContext<unknown>) => unknown,
  ): unknown {
    // Both contexts give the same random numbers, and note what their run requests. `rewindCommand` lets `Math.random()`
    // and its like repeat their values too.
    const { real, realRequests, trial, trialRequests } = repeatable(context)
    const first = this.attempt(() => run(real))
    rewindCommand()
    const second = this.attempt(() => run(trial))

    if (first.text !== second.text) this.fault(nondeterminism(name, at, `gives ${first.text}, and then ${second.text}`))
    const requested = encodeValue(realRequests, 'the requests')
    const requestedAgain = encodeValue(trialRequests, 'the requests')
    if (requested !== requestedAgain)
      this.fault(nondeterminism(name, at, `requests ${requested}, and then ${requestedAgain}`))

    if ('error' in first) {
      const { error } = first
      if (isInstance(error, TypeError)) this.fault(`\`${name}\` has thrown ${at}: ${error.message}`, error)
      throw error
    }

    const state = first.result instanceof Reply ? first.result.state : first.result
    this.checkSnapshot(deepFreeze(state), at)
    return first.result
  }

  private attempt(run: () => unknown): Attempt {
    try {
      const result = run()
      if (!(result instanceof Reply)) return { result, text: this.textOf(result) }
      const answerText = encodeValue([result.answer ?? null, result.effects], 'the answer')
      return { result, text: `${this.textOf(result.state)} ${answerText}` }
    } catch (error) {
      return { error, text: String(error) }
    }
  }

  private textOf(state: unknown): string {
    return this.piecesOf(state)
      .map((piece) => canonicalText(piece, 'the state'))
      .join(' ')
  }

  private piecesOf(state: unknown): unknown[] {
    return this.machine.snapshot === undefined ? [state] : [...this.machine.snapshot(state)]
  }

  /** Checks the machine's own `snapshot` and `restore`, if it has them. */
  private checkSnapshot(state: unknown, at: string): void {
    const { machine } = this
    if (machine.restore === undefined) return

    const pieces = this.piecesOf(state).map((piece) => JSON.parse(plainText(piece, 'a piece')) as unknown)
    const before = this.textOf(state)
    const after = this.textOf(machine.restore(pieces))
    if (before !== after) this.fault(`\`restore\` gives another state ${at}: ${after} instead of ${before}`)
  }
}

function deepFreeze<Value>(value: Value): Value {
  if (typeof value !== 'object' || value === null || Object.isFrozen(value)) return value
  Object.freeze(value)
  for (const field of Object.values(value)) deepFreeze(field)
  return value
}
