/**
 * The types of a machine that declares named `commands` and `queries`. Each of those functions is called a _handler_.
 * The first half of this file describes what a user declares. The second half derives from such a declaration the typed
 * API that `replicate` and `connect` return.
 *
 * @module
 */
import type { AnswerOf, EffectOf } from './machine.ts'
import type { CommandContext } from './storage.ts'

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
type TypesOf<Schema> = Schema extends InputSchema ? NonNullable<Schema['~standard']['types']> : never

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
   * synchronous. Unless `execution` is `leader`, it must be deterministic too. If it throws, its changes are rolled
   * back, and the caller gets `Rejected`.
   */
  readonly commands: Commands
  /** The functions that read the state, by name. Each gets the state, one input and a `ReadContext`, and must be synchronous. */
  readonly queries?: Queries
  /**
   * A Standard Schema for each command or query whose input should be validated. It runs on the member that accepts
   * the call, and the function gets its output. It may be asynchronous. With `execution: 'leader'`, the leader validates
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
   * With `all`, every member runs each command, which must be deterministic. Default: `all`.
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

// The typed API that is derived from a declaration

/** The types of one command or query, as its caller sees them. */
export interface CallTypes {
  readonly input: unknown
  readonly result: unknown
}

/** The types of everything that a machine declares. */
export interface MachineApi {
  /** The `CallTypes` of each command, by name. */
  readonly commands: object
  /** The `CallTypes` of each query, by name. */
  readonly queries: object
  /** The union of the names that clients cannot call. */
  readonly internal: PropertyKey
  /** The union of the events that the commands emit. */
  readonly event: unknown
}

/** A machine with declared commands and queries. */
export interface Declares<Api extends MachineApi = MachineApi> {
  /** Carries the types for `replicate` and `connect`. Its content is internal. */
  readonly handlers: { readonly types?: Api }
}

/** The type of a handler's second parameter, or undefined if it has none. */
type InputOf<Handler> = Handler extends (state: never, ...rest: infer Rest) => unknown
  ? Rest extends []
    ? undefined
    : Rest[0]
  : never

/**
 * The type that a handler returns. That may be a `reply`, which bundles the caller's answer with effects. `AnswerOf`
 * and `EffectOf` extract those two parts.
 */
type ResultOf<Handler> = Handler extends (...parameters: never) => infer Result ? Result : never

/**
 * The type of a handler's third parameter, its context. If the handler has no such parameter, TypeScript infers
 * `unknown`, which is turned into `never` here.
 */
type ContextOf<Handler> = Handler extends (state: never, input: never, context: infer Context) => unknown
  ? unknown extends Context
    ? never
    : Context
  : never

/** The type that the context's function `Name` accepts, such as the events of `emit`. */
type ArgumentOf<Context, Name extends string> =
  Context extends Record<Name, (value: infer Value) => void> ? Known<Value> : never

/**
 * Turns `unknown` into `never`. In a union such as the events of all commands, one `unknown` would make the whole union
 * `unknown`, while a `never` just drops out.
 */
type Known<Value> = unknown extends Value ? never : Value

/** Turns `never` back into `unknown`, for a union to which nothing has contributed. */
type OrUnknown<Value> = [Value] extends [never] ? unknown : Value

/**
 * The `CallTypes` of each handler.
 *
 * The input is what the handler's schema accepts, or what the handler itself accepts if it has no schema.
 *
 * The result has two possible types. Until the cluster has switched to this version, the previous version answers the
 * call. So if `Old`, which describes that version, has a handler with the same name, its result is included.
 */
type CallsOf<Handlers, Inputs, Old> = {
  readonly [Name in keyof Handlers]: {
    readonly input: Name extends keyof Inputs ? TypesOf<Inputs[Name]>['input'] : InputOf<Handlers[Name]>
    readonly result:
      | AnswerOf<ResultOf<Handlers[Name]>>
      | (Old extends Record<Name, { readonly result: infer Result }> ? Result : never)
  }
}

/** The `MachineApi` of a definition. `Old` is the API of its `previous` version. */
export interface ApiOf<Commands, Queries, Inputs, Internal extends PropertyKey, Old extends MachineApi> {
  readonly commands: CallsOf<Commands, Inputs, Old['commands']>
  /** Without any queries, TypeScript infers a dictionary with every string as a key. That is replaced by `None`. */
  readonly queries: string extends keyof Queries ? None : CallsOf<Queries, Inputs, Old['queries']>
  readonly internal: Internal
  /** Whatever any command passes to `emit`, in this version or the previous one. */
  readonly event: OrUnknown<ArgumentOf<ContextOf<Commands[keyof Commands]>, 'emit'> | Known<Old['event']>>
}

/** The part of a machine's API that clients can call. */
export type ClientApi<Machine extends Declares> =
  Machine extends Declares<infer Api>
    ? {
        readonly commands: Omit<Api['commands'], Api['internal']>
        readonly queries: Omit<Api['queries'], Api['internal']>
        readonly internal: never
        readonly event: Api['event']
      }
    : never

/** Declared commands as they appear in the log: `[name, input]`, or just `[name]` if the input may be undefined. */
export type CommandIn<Commands> = {
  [Name in keyof Commands]:
    | readonly [name: Name, input: Exclude<InputOf<Commands[Name]>, undefined>]
    | (undefined extends InputOf<Commands[Name]> ? readonly [name: Name] : never)
}[keyof Commands]

/** The union of the answers that the commands give to their callers. */
export type AnswerIn<Commands> = AnswerOf<ResultOf<Commands[keyof Commands]>>

/** The union of the effects that the commands request, through their context or with `reply`. */
export type EffectIn<Commands> =
  | ArgumentOf<ContextOf<Commands[keyof Commands]>, 'effect'>
  | EffectOf<ResultOf<Commands[keyof Commands]>>
