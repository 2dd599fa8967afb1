import type { Reply } from '../values/reply.ts'

/**
 * Turns common mistakes in a state machine's `apply` into type errors. For example, if the state is `{ count: number }`
 * and `apply` returns `{ cuont: 1 }`, the error says "the state has no field named cuont". It works in three steps:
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
 * The message that describes what is wrong with the next state, or never if nothing is. For the state `{ n: number }`:
 *
 * | next state               | result                                |
 * |--------------------------|---------------------------------------|
 * | `Promise<{ n: number }>` | 'apply must not be async'             |
 * | `{ n: number }`          | never                                 |
 * | `{ m: number }`          | 'the state has no field named m'      |
 * | `number[]`               | 'the next state must not be an array' |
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
