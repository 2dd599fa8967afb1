/**
 * Lets one function serve work that usually completes at once, but sometimes has to wait. An `async` function would make
 * the usual case wait too.
 *
 * @module
 */

/** A value, or a promise of it. */
export type Eventual<Value> = Value | Promise<Value>

/** It also recognizes the promise of another realm, as under Jest. */
export function isPending<Value>(value: Eventual<Value>): value is Promise<Value> {
  return typeof (value as Partial<Promise<Value>> | undefined)?.then === 'function'
}

/** Calls `proceed` with the value as soon as that exists. */
export function andThen<Value, Next>(
  value: Eventual<Value>,
  proceed: (value: Value) => Eventual<Next>,
): Eventual<Next> {
  return isPending(value) ? value.then(proceed) : proceed(value)
}

/** Returns the result of `work`, or what `recover` makes of its error. */
export function orElse<Value>(
  work: () => Eventual<Value>,
  recover: (error: unknown) => Eventual<Value>,
): Eventual<Value> {
  try {
    const value = work()
    return isPending(value) ? value.catch(recover) : value
  } catch (error) {
    return recover(error)
  }
}

/** Calls `run` for one item after another, and returns the results. It stops after one that `isLast` accepts. */
export function inSequence<Item, Result>(
  items: readonly Item[],
  run: (item: Item, index: number) => Eventual<Result>,
  isLast: (result: Result) => boolean = () => false,
): Eventual<Result[]> {
  const results: Result[] = []
  let isComplete = items.length === 0

  const runNext = (): Eventual<Result> => run(items[results.length] as Item, results.length)
  const add = (result: Result): void => {
    results.push(result)
    isComplete = results.length === items.length || isLast(result)
  }

  const completeLater = async (current: Promise<Result>): Promise<Result[]> => {
    for (add(await current); !isComplete;) add(await runNext())
    return results
  }

  while (!isComplete) {
    const result = runNext()
    if (isPending(result)) return completeLater(result)
    add(result)
  }
  return results
}

/** Returns the value of work that had no reason to wait. */
export function immediately<Value>(value: Eventual<Value>): Value {
  if (isPending(value)) throw new Error('the work should have completed at once')
  return value
}
