/** Work on files that its caller can pause. Each step reads about `stepBytes`, and yields how much that was. */
export type Steps<Result> = Generator<number, Result>

export const stepBytes: number = 2 ** 20

export function withoutPauses<Result>(steps: Steps<Result>): Result {
  for (;;) {
    const step = steps.next()
    if (step.done === true) return step.value
  }
}
