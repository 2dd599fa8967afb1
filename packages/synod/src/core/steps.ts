import { present } from './assert.ts'

/** A long computation, written as a generator that yields between its steps so that other work can run. */
export type Steps<Result> = Generator<void, Result>

/** Runs the steps, perhaps with pauses, and then calls `done`. */
export type RunSteps = <Result>(steps: Steps<Result>, done: (result: Result) => void) => void

/** Runs all steps at once. */
export function finish<Result>(steps: Steps<Result>): Result {
  for (;;) {
    const step = steps.next()
    if (step.done === true) return step.value
  }
}

const itemsPerStep = 4096

/** A stable merge sort. Each step handles a few thousand items. */
export function* sortedInSteps<Item>(items: readonly Item[], compare: (a: Item, b: Item) => number): Steps<Item[]> {
  if (items.length <= itemsPerStep) return items.toSorted(compare)

  const middle = items.length >>> 1
  const left = yield* sortedInSteps(items.slice(0, middle), compare)
  yield
  const right = yield* sortedInSteps(items.slice(middle), compare)

  const merged: Item[] = []
  let leftAt = 0
  let rightAt = 0
  while (merged.length < items.length) {
    if (merged.length % itemsPerStep === 0) yield

    const a = left[leftAt]
    const b = right[rightAt]
    const takesLeft = b === undefined || (a !== undefined && compare(a, b) <= 0)
    merged.push(present(takesLeft ? a : b, 'the items are not undefined'))
    if (takesLeft) leftAt++
    else rightAt++
  }
  return merged
}
