import { isPending, type Eventual } from '../../../../packages/synod/src/platform/eventual.ts'

/** Work that pauses at each `yield`. The seed decides when it goes on, and a crash simply drops it. */
export type Steps<Result = void> = Generator<undefined, Result>

/** Pauses until a value exists, like `await`. */
export function* resultOf<Value>(work: Eventual<Value>): Steps<Value> {
  if (!isPending(work)) return work

  const settled: PromiseSettledResult<Value>[] = []
  void Promise.allSettled([work]).then((results) => settled.push(...results))
  while (settled[0] === undefined) yield

  const [result] = settled
  if (result.status === 'rejected') throw result.reason
  return result.value
}
