/**
 * A state machine for `replicate`. All members apply the same commands in the same order, so `initial` and `apply` must
 * be deterministic: they must not use I/O or variables of their process. `apply` must return a new state, and must not
 * modify the old one. For a large state, use `collections` instead.
 *
 * Commands, responses and effects may contain JSON values, `Map`, `Set`, `Date`, `BigInt` and `Uint8Array`. The state must
 * be a JSON value without undefined fields or -0, unless the machine defines `snapshot` and `restore`.
 *
 * A command is rejected if `apply` is async, returns nothing, swaps the arguments of `reply`, or modifies the state.
 * These checks start once every member runs a Synod release that has them.
 *
 * To detect a modification, Synod freezes the state, so that a write to it throws. There are two gaps. Class instances
 * and arrays of more than 1,000 elements are not frozen. And in code that is not in JavaScript's strict mode, a write
 * to a frozen object is silently ignored.
 */
export interface Machine<State, Command, Result, Piece = unknown> {
  /** Returns the state before the first command. */
  initial(): State
  /**
   * Returns the next state, which is also the caller's response. To respond with something else, or to request effects,
   * return a `reply`. If it throws, the state is unchanged, and `propose` throws `Rejected` with the same message.
   */
  apply(state: State, command: Command): Result & NoInfer<CheckedResult<State, Result>>
  /**
   * Serializes the state as a sequence of plain JSON values. They are written a few at a time while commands continue,
   * so define this for a large state. Without it, the whole state is serialized at once. It requires `restore`.
   */
  snapshot?(state: State): Iterable<Piece>
  /** Rebuilds the state from the values that `snapshot` produced. */
  restore?(pieces: readonly Piece[]): State
}

/**
 * Turns common mistakes in `apply` into type errors. It works in three steps:
 *
 * 1. It takes the next state out of `Result`: the state in a `Reply`, or else the result itself.
 * 2. `MistakeIn` compares that with `State`, and gives a message such as `'apply must not be async'`, or never.
 * 3. `Unless` turns never into unknown, and a message into the type `{ mistake: message }`.
 *
 * `Machine` intersects the result of `apply` with this type. An intersection with unknown changes nothing. But no
 * result has the field `mistake`, so the compiler reports an error, and prints the message as a part of it.
 *
 * Simply requiring the next state to be a `State` would reject correct machines, because TypeScript widens the literals
 * in an inferred result, such as `'open'` to `string`. If `State` or `Result` is unknown or any, nothing is checked.
 */
export type CheckedResult<State, Result> = Unless<
  unknown extends State | Result
    ? never
    : MistakeIn<Result extends Reply<infer Next, unknown, unknown> ? Next : Result, State>
>

/**
 * Means `[Mistake] extends [never] ? unknown : { mistake: Mistake }`. The brackets are needed to test for never.
 *
 * That plain form would reject every generic machine: while `Mistake` depends on a type parameter, TypeScript cannot
 * decide the condition, and accepts no value. So this is written as a lookup, `Table[Key]`, in which the condition only
 * chooses the key. The key `'none'` gives unknown. The key `any` selects the `Record`, and gives `{ mistake }`.
 * If the condition is undecided here, TypeScript uses `'none'`, so generic machines pass.
 */
type Unless<Mistake> = (Record<string, { mistake: Mistake }> & { none: unknown })[[Mistake] extends [never]
  ? 'none'
  : // oxlint-disable-next-line typescript/no-explicit-any -- see above
    any]

/**
 * The message that describes what is wrong with the next state, or never if nothing is. It checks, in this order, that
 * the next state is not a promise, that it is of the same rough kind as `State`, and that it has no unknown field.
 */
type MistakeIn<Next, State> =
  Next extends PromiseLike<unknown>
    ? 'apply must not be async'
    : KindOf<Next> extends KindOf<State>
      ? // The kind is right, so check the fields, if the state has any. The message is never if no field is unknown.
        [FieldsOf<State>] extends [never]
        ? never
        : `the state has no field named ${Exclude<NamedFieldsOf<Next>, FieldsOf<State>>}`
      : // The kind differs. That is fine only if `initial` returns null or undefined, which says nothing about later states.
        [KindOf<State>] extends ['null' | 'undefined']
        ? never
        : `the next state must not be ${KindOf<Next>}`

/** The rough kind of a value, in the words of an error message. */
type KindOf<Value> = Value extends readonly unknown[]
  ? 'an array'
  : Value extends object
    ? 'an object'
    : Value extends null
      ? 'null'
      : Value extends string | number | bigint | boolean
        ? 'a primitive'
        : 'undefined'

/** The names of an object's fields: `string` for a dictionary, and never for a collection or a primitive. */
type FieldsOf<Value> = Value extends Iterable<unknown> ? never : Value extends object ? keyof Value & string : never

/** Like `FieldsOf`, but never for a dictionary. An object with a computed key has that type, and cannot be checked. */
type NamedFieldsOf<Value> = string extends FieldsOf<Value> ? never : FieldsOf<Value>

/** The result of `reply`. */
export class Reply<State, Answer, Effect> {
  readonly state: State
  readonly answer: Answer
  readonly effects: readonly Effect[]

  constructor(state: State, answer: Answer, effects: readonly Effect[]) {
    this.state = state
    this.answer = answer
    this.effects = effects
  }
}

/**
 * Creates a result for `apply` with the next state, a separate response for the caller of `propose`, and optional
 * effects. An effect describes work outside the state machine, such as sending an email. The leader passes each effect
 * to the `perform` option at least once.
 */
export function reply<State, Answer, Effect = never>(
  state: State,
  answer: Answer,
  effects: readonly Effect[] = [],
): Reply<State, Answer, Effect> {
  return new Reply(state, answer, effects)
}

/** The type that `propose` resolves to, for a machine whose `apply` returns `Result`. */
export type AnswerOf<Result> = Result extends Reply<unknown, infer Answer, unknown> ? Answer : Result

/** The type of the effects of a machine whose `apply` returns `Result`. */
export type EffectOf<Result> = Result extends Reply<unknown, unknown, infer Effect> ? Effect : never
