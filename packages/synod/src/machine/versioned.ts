import { isDirectInstance } from '../core/index.ts'
import type { AnswerIn, ApiOf, CommandIn, Declarations, Declares, EffectIn } from './handler-types.ts'
import type { HandlersFor, InputSchemas, MachineApi, None } from './handler-types.ts'
import { declaredIn, type GivenDeclarations } from './handlers.ts'
import type { AnswerOf, EffectOf, Machine, Reply } from './machine.ts'
import { definitionOf, PlainMachine, sourceText, storageMachineOf } from './plain-storage.ts'
import type { CommandContext, StorageMachine } from './storage.ts'

/** The argument of `versioned`: a `Machine` with a version, whose `apply` also gets the time and random numbers. */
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
// This overload is last, because TypeScript explains a mistake only in terms of the last one.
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
  // A definition with `apply` may be an instance of a class, with any other fields.
  const isLiteral: boolean = isDirectInstance(given, Object)
  const handlers =
    isLiteral || given.apply === undefined
      ? declaredIn(given, given.version ?? 1, ['initial', 'snapshot', 'restore', 'version', 'previous', 'migrate'])
      : undefined
  if (handlers?.runsOnLeader === true)
    throw new TypeError(
      "`execution: 'leader'` needs `collections` or `sqlite`, because an immutable state has no writes to replicate",
    )

  const definition = (
    handlers ? { ...given, version: handlers.version, apply: handlers.apply } : given
  ) as AnyDefinition
  const { version, previous } = definition
  checkDefinition(definition)

  const earlier = previous === undefined ? new PlainMachine([]) : storageMachineOf(previous)
  if (!(earlier instanceof PlainMachine)) throw new TypeError('previous must be a `Machine` or a result of `versioned`')

  const last = earlier.versions.at(-1) ?? version - 1
  if (last !== version - 1) throw new TypeError(`version must be ${last + 1}, because \`previous\` has version ${last}`)

  const source = sourceText(handlers ? { ...definition, apply: handlers.source } : definition)
  const newest = { ...definitionOf(definition, version), source }
  return new PlainMachine([...earlier.definitions, newest], handlers)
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
