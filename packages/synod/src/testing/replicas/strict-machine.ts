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
 * Wraps the state machine of a `simulateReplicas` test in checks. They find bugs, such as nondeterminism, that members
 * would notice only much later, and report them through `fault`. The wrapper also calls `spendTime` once for each
 * command, so that commands take simulated time.
 */
export function strictMachine(
  given: AnyMachine<unknown, never, unknown, unknown, unknown>,
  fault: Fault,
  spendTime: () => void,
): StorageMachine<unknown, unknown, unknown, unknown> {
  // There are two kinds of machine. One kind has its own storage, such as SQLite, and has separate checks.
  const machine = storageMachineOf(given)
  if (!(machine instanceof PlainMachine)) return strictStorageMachine(machine, fault, spendTime)

  // A plain machine has an immutable state, and consists of one definition for each of its versions.
  const definitions = machine.definitions.map((definition) => new StrictDefinition(definition, fault, spendTime))
  return new PlainMachine(definitions, machine.handlers)
}

/**
 * Wraps one version of a plain machine. It freezes each state so that a mutation throws, runs each command and
 * migration twice to compare the results, and checks that each state survives a snapshot.
 */
class StrictDefinition implements Definition {
  readonly version: number
  readonly source: string
  readonly migration: string
  readonly snapshot?: (state: unknown) => Iterable<unknown>
  readonly restore?: (pieces: readonly unknown[]) => unknown
  private readonly definition: Definition
  private readonly fault: Fault
  private readonly spendTime: () => void

  constructor(definition: Definition, fault: Fault, spendTime: () => void) {
    this.version = definition.version
    this.source = definition.source
    this.migration = definition.migration
    this.definition = definition
    this.fault = fault
    this.spendTime = spendTime

    // These two methods are optional, and the wrapper must have them only if the original does.
    if (definition.snapshot !== undefined) this.snapshot = (state) => definition.snapshot?.(state) ?? []
    if (definition.restore !== undefined) this.restore = (pieces) => deepFreeze(definition.restore?.(pieces))
  }

  initial(): unknown {
    return deepFreeze(this.definition.initial())
  }

  apply(state: unknown, command: unknown, context: CommandContext<unknown>): unknown {
    this.spendTime()
    const occasion = `at the command ${encodeValue(command, 'command')}`
    return this.runTwice('apply', occasion, context, (runContext) => this.definition.apply(state, command, runContext))
  }

  migrate(state: unknown, context: CommandContext<unknown>): unknown {
    const { definition } = this
    if (definition.migrate === undefined) return state

    const occasion = `in the migration to version ${this.version}`
    return this.runTwice('migrate', occasion, context, (runContext) => definition.migrate?.(state, runContext))
  }

  /**
   * Runs the user's function `name` twice, and returns or throws what the first run did. Reports a fault if the runs
   * differ. `occasion` is a phrase for such reports, as in "at the command 5".
   */
  private runTwice(
    name: string,
    occasion: string,
    context: CommandContext<unknown>,
    run: (runContext: CommandContext<unknown>) => unknown,
  ): unknown {
    // Each run gets a context of its own. Both give the same random numbers, and each records the effects, timers and
    // events that its run requests. Only the first run's requests take effect.
    const [firstRun, secondRun] = repeatable(context)
    const first = this.attempt(() => run(firstRun.context))
    // Make `Math.random()` and similar functions repeat their values too.
    rewindCommand()
    const second = this.attempt(() => run(secondRun.context))

    if (first.text !== second.text)
      this.fault(nondeterminism(name, occasion, `gives ${first.text}, and then ${second.text}`))

    const requested = encodeValue(firstRun.requests, 'the requests')
    const requestedAgain = encodeValue(secondRun.requests, 'the requests')
    if (requested !== requestedAgain)
      this.fault(nondeterminism(name, occasion, `requests ${requested}, and then ${requestedAgain}`))

    if ('error' in first) {
      const { error } = first
      // A machine may throw to refuse a command. A TypeError is taken for a bug, such as a write to the frozen state.
      if (isInstance(error, TypeError)) this.fault(`\`${name}\` has thrown ${occasion}: ${error.message}`, error)
      throw error
    }

    // The function returns either the new state, or a `Reply` that holds the new state, an answer and effects.
    const state = first.result instanceof Reply ? first.result.state : first.result
    this.checkSnapshot(deepFreeze(state), occasion)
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

  /** Returns a text that is equal for equal states. */
  private textOf(state: unknown): string {
    return this.piecesOf(state)
      .map((piece) => canonicalText(piece, 'the state'))
      .join(' ')
  }

  /** Returns the pieces of the state's snapshot. Without a `snapshot` function, the whole state is the only piece. */
  private piecesOf(state: unknown): unknown[] {
    return this.definition.snapshot === undefined ? [state] : [...this.definition.snapshot(state)]
  }

  /** If the user has written a `restore` function, checks that it rebuilds this state from the state's snapshot. */
  private checkSnapshot(state: unknown, occasion: string): void {
    const { definition } = this
    if (definition.restore === undefined) return

    // Convert each piece to JSON and back, as a real snapshot does.
    const pieces = this.piecesOf(state).map((piece) => JSON.parse(plainText(piece, 'a piece')) as unknown)
    const before = this.textOf(state)
    const after = this.textOf(definition.restore(pieces))
    if (before !== after) this.fault(`\`restore\` gives another state ${occasion}: ${after} instead of ${before}`)
  }
}

function deepFreeze<Value>(value: Value): Value {
  if (typeof value !== 'object' || value === null || Object.isFrozen(value)) return value
  Object.freeze(value)
  for (const field of Object.values(value)) deepFreeze(field)
  return value
}
