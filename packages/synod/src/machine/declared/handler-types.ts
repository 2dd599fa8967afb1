/**
 * The types of a machine that declares named `commands` and `queries`. Each of those functions is called a _handler_.
 * This file describes what a user declares. api-types.ts derives from that the typed API that callers see.
 *
 * @module
 */
import type { CommandContext } from '../contract/command-context.ts'

/** A validator that implements Standard Schema, such as a schema of Zod, Valibot or ArkType. */
export interface InputSchema<Input = unknown, Output = unknown> {
  readonly '~standard': {
    readonly validate: (value: unknown) => Validation<Output> | PromiseLike<Validation<Output>>
    readonly types?: { readonly input: Input; readonly output: Output } | undefined
  }
}

/** What a schema returns: the validated value, or the issues that it has found. */
export type Validation<Output = unknown> =
  | { readonly value: Output; readonly issues?: undefined }
  | { readonly issues: readonly SchemaIssue[] }

/** One problem with an input. `path` leads to the part of the input that has it. */
export interface SchemaIssue {
  readonly message: string
  readonly path?: readonly (PropertyKey | { readonly key: PropertyKey })[] | undefined
}

/** The schemas of a machine, by the name of their command or query. */
export type InputSchemas = Readonly<Record<string, InputSchema>>

/** An object type without fields, for a machine that declares no schemas or no queries. */
// oxlint-disable-next-line typescript/no-generated-empty-object-type -- a set of names that is empty
export type None = Record<never, never>

/** The input and output types that a schema declares. */
export type TypesOf<Schema> = Schema extends InputSchema ? NonNullable<Schema['~standard']['types']> : never

/** The last argument of a query, and of the function that is passed to `read`. */
export interface ReadContext {
  /** The position of the newest event in this state. Pass it to `subscribe` as `after` to get exactly the later events. */
  readonly position: string
}

/**
 * The context of a command that does not declare the type of its events.
 *
 * It differs from `CommandContext` only in that `emit` is written as a method. TypeScript checks the parameters of
 * methods loosely, so it also accepts a command that declares a context with specific events.
 */
export interface DefaultContext extends Omit<CommandContext, 'emit'> {
  emit(this: void, event: unknown): void
}

/**
 * The signatures of a command and of a query. They are written as methods, because TypeScript then accepts a function
 * whose parameters are narrower: a specific input, or a context with specific effects and events.
 */
interface Signatures<State, Input, Result> {
  command(state: State, input: Input, context: DefaultContext): Result
  query(state: State, input: Input, context: ReadContext): Result
}

/**
 * The handlers of one kind, by name. A handler that has a schema in `Inputs` gets the schema's output as its input. Any
 * other name is allowed too, and its handler declares its own type of input.
 */
export type HandlersFor<Kind extends 'command' | 'query', State, Inputs, Result = unknown> = {
  readonly [Name in keyof Inputs]?: Signatures<State, TypesOf<Inputs[Name]>['output'], Result>[Kind]
} & Readonly<Record<string, Signatures<State, unknown, Result>[Kind]>>

/** The fields with which `sqlite`, `collections` and `versioned` declare commands and queries, instead of `apply`. */
export interface Declarations<Commands, Queries, Inputs, Internal> {
  /**
   * The functions that change the state, by name. Each gets the state, one input and a `CommandContext`, and must be
   * synchronous. If it runs on every member, it must be deterministic too. If it throws, its changes are rolled
   * back, and the caller gets `Rejected`.
   */
  readonly commands: Commands
  /** The functions that read the state, by name. Each gets the state, one input and a `ReadContext`, and must be synchronous. */
  readonly queries?: Queries
  /**
   * A Standard Schema for each command or query whose input should be validated. It runs on the member that accepts
   * the call, and the function gets its output. It may be asynchronous. If the command runs on the leader, that validates
   * a forwarded command again.
   */
  readonly inputs?: Inputs
  /** The commands and queries that clients cannot call. Members and timers still can. */
  readonly internal?: readonly Internal[]
  /**
   * During a rolling deployment, new code runs while the cluster still has the previous version of the machine. This
   * says which calls may run in that time. All other commands wait until the cluster has switched to this version.
   *
   * If a `sqlite` machine has no `previous` definition, this also lets its commands and queries run on the earlier
   * schema.
   */
  readonly rollout?: Rollout<Commands>
}

/** The field with which `sqlite` and `collections` choose where their commands run. */
export interface ExecutionOption {
  /**
   * With `leader`, only the leader runs a command, and the members replicate what it wrote. A command may then use any
   * library, clock or locale, and its code may change in a rolling deployment. It may run more than once, although only
   * one run takes effect, so it must leave outside work to effects. This needs Raft or Multi-Paxos.
   *
   * With `all`, every member runs each command, which must be deterministic. Default: `leader`, but `all` with `pbft`.
   */
  readonly execution?: 'leader' | 'all'
}

/** The change from the deployed version of a machine to a new one. */
export interface Rollout<Commands> {
  /** The version that the cluster runs before the deployment. */
  readonly from: number
  /** The new version. It must be the machine's own, so that an outdated `rollout` is noticed. */
  readonly to: number
  /** The commands that the deployed version handles correctly: always, or for the inputs that a function accepts. */
  readonly commands: {
    readonly [Name in keyof Commands & string]?: boolean | ((input: InputOf<Commands[Name]>) => boolean)
  }
}

/** The type of a handler's second parameter, or undefined if it has none. */
export type InputOf<Handler> = Handler extends (state: never, ...rest: infer Rest) => unknown
  ? Rest extends []
    ? undefined
    : Rest[0]
  : never
