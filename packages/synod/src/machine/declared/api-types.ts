import type { InputOf, None, TypesOf } from './handler-types.ts'
import type { AnswerOf, EffectOf } from '../values/reply.ts'

// Derives the typed API that `replicate` and `connect` return from a machine's declared `commands` and `queries`. Each
// of those functions is called a _handler_, and has the parameters (state, input, context). For example:
//
//     the declared command    add: (state, amount: number): string => …
//     its type in the API     add: { input: number; result: string }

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

/** The type that a handler returns. That may be a `reply`. */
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
 * `Inputs` has the validation schemas, by the name of their handler. The input is what the handler's schema accepts, or
 * the handler's own second parameter (`InputOf`) if it has no schema.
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

/** The `MachineApi` of a machine with these declarations. `Old` is the API of its `previous` version. */
export interface ApiOf<Commands, Queries, Inputs, Internal extends PropertyKey, Old extends MachineApi> {
  readonly commands: CallsOf<Commands, Inputs, Old['commands']>
  /** Without any queries, TypeScript infers a dictionary with every string as a key. The empty `None` replaces that. */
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
