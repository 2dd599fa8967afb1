import { recognizeInAllCopies } from '../../core/index.ts'

/** The result of `reply`. */
export class Reply<State, Answer, Effect> {
  static {
    recognizeInAllCopies(this, 'Reply')
  }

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
