import { isDirectInstance } from '../../core/index.ts'
import type { AnswerIn, ApiOf, CommandIn, Declares, EffectIn } from '../declared/api-types.ts'
import type { Declarations } from '../declared/handler-types.ts'
import type { MachineApi } from '../declared/api-types.ts'
import type { HandlersFor, InputSchemas, None } from '../declared/handler-types.ts'
import { declaredIn, type GivenDeclarations, type Handlers } from '../declared/handlers.ts'
import type { Machine } from '../contract/machine.ts'
import type { AnswerOf, EffectOf, Reply } from '../values/reply.ts'
import { definitionOf, PlainMachine, sourceText, storageMachineOf } from './plain-machine.ts'
import type { CommandContext } from '../contract/command-context.ts'
import type { StorageMachine } from '../contract/storage.ts'

/**
 * The argument of `versioned`: a `Machine` with a version, whose `apply` also gets the time and random numbers. `Piece`
 * is the type of the values that `snapshot` yields. The type parameters that begin with `Old` are those of the previous
 * version.
 */
export interface VersionedDefinition<State, Command, Result, Piece, OldState, OldResult, OldEffect> extends Omit<
  Machine<State, Command, Result, Piece>,
  'apply'
> {
  /** A positive integer, one higher than that of `previous`. A `Machine` without `versioned` has version 0. */
  readonly version: number
  /**
   * The unchanged definition of the previous version. It runs until all voters support this one, and whenever a member
   * replays commands from before the switch.
   */
  readonly previous?: Machine<OldState, never, OldResult> | StorageMachine<OldState, never, OldResult, OldEffect>
  /**
   * Converts the previous version's state, at the same log index on all members. If it throws, the cluster stays on
   * the previous version. Without it, the state stays as it is.
   */
  migrate?(state: OldState, context: CommandContext): NoInfer<State>
  /** As in `Machine`. It must accept the previous version's commands too, since some are in flight at the switch. */
  apply(state: State, command: Command, context: CommandContext): Result
}

/**
 * Defines a version of a machine with an immutable state, for a rolling upgrade. The type of its state and results
 * includes those of `previous`, because new code runs the previous version until the switch.
 *
 * Throws a `TypeError` if the definition is invalid.
 */
export function versioned<
  State,
  Command,
  Result,
  Piece = unknown,
  OldState = never,
  OldResult = never,
  OldEffect = never,
>(
  definition: VersionedDefinition<State, Command, Result, Piece, OldState, OldResult, OldEffect>,
): StorageMachine<State | OldState, Command, AnswerOf<Result | OldResult>, EffectOf<Result | OldResult> | OldEffect>
// Keep this overload last. If no overload fits a call, TypeScript explains the mistake only in terms of the last one.
//
// Its type parameters are all inferred. `Commands` and `Queries` have the handlers by name, `Inputs` has the schemas of
// their inputs, and `Internal` names the handlers that clients cannot call. In the result, `CommandIn`, `AnswerIn` and
// `EffectIn` are the unions of the commands' log entries, results and effects. `Declares` carries the handlers' types
// to `replicate` and `connect`. As above, the `Old` types add those of the previous version.
/**
 * Defines a machine with an immutable state, and with declared commands and queries. Each command returns the next
 * state, or a `reply`. `version` defaults to 1.
 *
 * Throws a `TypeError` if the definition is invalid.
 */
export function versioned<
  State,
  Commands extends HandlersFor<'command', State, Inputs, State | Reply<State, unknown, unknown>>,
  Queries extends HandlersFor<'query', State, Inputs>,
  Inputs extends InputSchemas = None,
  Internal extends keyof Commands | keyof Queries = never,
  OldCommand = never,
  OldResult = never,
  OldEffect = never,
  OldApi extends MachineApi = never,
  OldState = never,
  Piece = unknown,
>(
  definition: Declarations<Commands, Queries, Inputs, Internal> &
    Omit<VersionedDefinition<State, never, never, Piece, OldState, never, never>, 'apply' | 'version' | 'previous'> & {
      readonly version?: number
      readonly previous?:
        | Machine<OldState, OldCommand, OldResult>
        | (StorageMachine<OldState, OldCommand, OldResult, OldEffect> & Partial<Declares<OldApi>>)
    },
): StorageMachine<
  State | OldState,
  CommandIn<Commands> | OldCommand,
  AnswerIn<Commands> | AnswerOf<OldResult>,
  EffectIn<Commands> | EffectOf<OldResult> | OldEffect
> &
  Declares<ApiOf<Commands, Queries, Inputs, Internal, OldApi>>
export function versioned(
  given: GivenDeclarations & Partial<AnyDefinition>,
): StorageMachine<unknown, unknown, unknown, unknown> {
  const handlers = declaredHandlersOf(given)

  // Declared commands are converted to the other form, with a generated `apply` that looks up each command by its name.
  const definition = (
    handlers ? { ...given, version: handlers.version, apply: handlers.apply } : given
  ) as AnyDefinition
  const { version, previous } = definition
  checkDefinition(definition)
  const earlier = earlierVersions(previous, version)

  // A member notices changed code by comparing the source text of `apply` and `migrate`. The generated `apply` has the
  // same text for every machine, so the text of the commands, `handlers.source`, takes its place.
  const source = sourceText(handlers ? { ...definition, apply: handlers.source } : definition)
  const newest = { ...definitionOf(definition, version), source }
  return new PlainMachine([...earlier.definitions, newest], handlers)
}

/** Validates the declared commands and queries. Returns undefined if the definition has an `apply` function instead. */
function declaredHandlersOf(given: GivenDeclarations & Partial<AnyDefinition>): Handlers | undefined {
  // `declaredIn` refuses a definition that has both `apply` and a field such as `commands`. That check suits only an
  // object literal. An instance of a class may have a field with such a name for its own purposes.
  const isLiteral: boolean = isDirectInstance(given, Object)
  if (!isLiteral && given.apply !== undefined) return undefined

  const otherAllowedFields = ['initial', 'snapshot', 'restore', 'version', 'previous', 'migrate']
  const handlers = declaredIn(given, given.version ?? 1, otherAllowedFields, 'all')
  if (handlers?.runsOnLeader === true)
    throw new TypeError(
      "`execution: 'leader'` needs `collections` or `sqlite`, because an immutable state has no writes to replicate",
    )
  return handlers
}

/** Returns the versions that `previous` defines, after checking that `version` directly follows them. */
function earlierVersions(previous: AnyDefinition['previous'], version: number): PlainMachine {
  if (previous === undefined) return new PlainMachine([])

  const earlier = storageMachineOf(previous)
  if (!(earlier instanceof PlainMachine)) throw new TypeError('previous must be a `Machine` or a result of `versioned`')

  const last = earlier.versions.at(-1)
  if (last !== undefined && last !== version - 1)
    throw new TypeError(`version must be ${last + 1}, because \`previous\` has version ${last}`)
  return earlier
}

/** Checks the types at run time, because JavaScript callers can pass anything. */
function checkDefinition(definition: AnyDefinition): void {
  const { version } = definition
  if (!Number.isSafeInteger(version) || version < 1)
    throw new TypeError(`version must be a positive integer, not ${String(version)}`)

  for (const name of ['initial', 'apply'] as const)
    if (typeof definition[name] !== 'function') throw new TypeError(`${name} must be a function`)

  if ((definition.snapshot === undefined) !== (definition.restore === undefined))
    throw new TypeError('define both `snapshot` and `restore`, or neither')
}

type AnyDefinition = VersionedDefinition<unknown, unknown, unknown, unknown, unknown, unknown, unknown>
