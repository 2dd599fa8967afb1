import { describe, expect, test } from 'vitest'
import type { Environment } from '../core/index.ts'
import { ActorSpace } from './actors/actor-space.ts'
import { ModelSpace } from './model-space.ts'
import { randomWalk } from './search/random-walk.ts'
import type { SearchReport } from './search/search-run.ts'
import { search } from './search/search.ts'
import { searchWithSleepSets } from './search/sleep-sets.ts'

// JavaScript users have no type check. So the model checker must refuse a mistake in its options, instead of passing a
// search that tests nothing. Each row of the tables has faulty options, and a part of the error message.
//
// The checker takes two kinds of input. A _system_ (`ActorSpace`) consists of nodes with handlers. A _model_
// (`ModelSpace`) consists of initial states and a function for the actions between states.

/** Searches a valid system of one node, after `change` has replaced some options and `handlers` some methods. */
function searchSystem(change: object, handlers: object = {}): SearchReport {
  // The node sends itself a message and sets a timer, so that the search calls `receive` and `timeout` too.
  const make = (env: Pick<Environment<string, never>, 'send' | 'setTimer'>) => ({
    state: {},
    restore: (): void => undefined,
    start: (): void => {
      env.send('a', 'hello')
      env.setTimer('retry', 1, 2)
    },
    receive: (_message: string): void => undefined,
    timeout: (): void => undefined,
    ...handlers,
  })
  return search(new ActorSpace({ nodes: ['a'], make, network: 'set', ...change }))
}

/** Searches a valid model with one state, after `change` has replaced some options. */
function searchModel(change: object): SearchReport {
  const initial = [{ processes: [0], shared: 0, messages: [] }]
  return search(new ModelSpace({ initial, actions: () => undefined, ...change }))
}

const returnsPromise = async (): Promise<boolean> => false
/** Options with one property of this kind, which is named "p". `test` holds its function. */
const property = (kind: string, test: object): object => ({ properties: [{ kind, name: 'p', ...test }] })

describe('a system', () => {
  test.each<[object, string]>([
    [{ bounds: { crash: 1 } }, '`bounds` has no option `crash`: did you mean `crashes`?'],
    [{ bounds: { maxCrashes: 1 } }, 'did you mean `crashes`?'],
    [{ bounds: { carshes: 1 } }, 'did you mean `crashes`?'],
    [{ bounds: { loss: 1 } }, 'did you mean `losses`?'],
    [{ bounds: { loses: 1 } }, 'did you mean `losses`?'],
    [{ bounds: { duplicats: 1 } }, 'did you mean `duplicates`?'],
    [{ property: [] }, 'ActorSpace has no option `property`: did you mean `properties`?'],
    [{ invariants: [] }, 'ActorSpace has no option `invariants`: use `properties`'],
    [{ bounds: { terms: 2 } }, '`bounds` has no option `terms`: expected crashes, losses,'],
    [{ bounds: { crashes: -1 } }, '`bounds`: `crashes` must be an integer of at least 0, but got -1'],
    [{ bounds: { timeouts: { retry: 1.5 } } }, '`timeouts.retry` must be an integer of at least 0'],
    [{ bounds: { timeouts: 2 } }, '`timeouts` must be an object with a limit for each timer name'],
    [{ crashes: 1 }, 'ActorSpace has no option `crashes`: move it into `bounds`'],
    [{ losses: 'any', bounds: { crashes: 1 } }, 'ActorSpace has no option `losses`: move it into `bounds`'],
    [{ bounds: { recovers: false } }, '`bounds` has no option `recovers`: move it out of `bounds`'],
    [{ bounds: 1 }, 'ActorSpace: `bounds` must be an object, but got 1'],
    [{ nodes: 3 }, 'ActorSpace: `nodes` must be an array, but got 3'],
    [{ make: undefined }, 'ActorSpace: `make` must be a function, but got undefined'],
    [{ recovers: 'false' }, 'ActorSpace: `recovers` must be true or false, but got "false"'],
    [{ network: 'fifo' }, '`network` must be one of "set", "multiset", "duplicating", "ordered", but got "fifo"'],
    [{ sync: 'now' }, '`sync` must be one of'],
    [property('allways', { broken: returnsPromise }), 'the `kind` of the property "p" must be one of'],
    [property('always', { holds: returnsPromise }), 'needs the function `broken` or `brokenHistory`'],
    [property('always', { broken: () => false }), 'the property "p" returned false: return a string'],
    [property('always', { brokenHistory: returnsPromise }), 'the property "p" returned a promise'],
    [property('sometimes', { seen: returnsPromise }), 'the property "p" returned a promise'],
    [property('sometimes', { sent: returnsPromise }), 'the property "p" returned a promise'],
    [property('eventually', { holds: returnsPromise }), 'the property "p" returned a promise'],
    [{ steps: [{ name: 'p', broken: returnsPromise }] }, 'the step property "p" returned a promise'],
    [{ bounds: { within: returnsPromise } }, 'the bound "within" returned a promise'],
    [{ bounds: { fires: returnsPromise } }, 'the bound "fires" returned a promise'],
    [{ bounds: { inputs: [{ name: 'go', call: returnsPromise }] } }, 'the input "go" returned a promise'],
  ])('with %j is refused: %s', (change, message) => {
    expect(() => searchSystem(change)).toThrow(message)
  })

  test.each(['restore', 'start', 'receive', 'timeout'])('with an async %s is refused', (handler) => {
    const fails = async (): Promise<void> => Promise.reject(new Error('must not be an unhandled rejection'))

    // `bootstrap` puts a record on the node's disk, so that `restore` is called too.
    expect(() => searchSystem({ bootstrap: () => [1] }, { [handler]: fails })).toThrow(
      `"${handler}" returned a promise`,
    )
  })

  test('may have inputs that return a value', () => {
    const bounds = { inputs: [{ name: 'go', call: () => false }] }

    expect(searchSystem({ bounds }).complete).toBe(true)
  })
})

test.each<[object, string]>([
  [{ property: [] }, 'did you mean `properties`?'],
  [property('eventually', { holds: returnsPromise }), 'must be one of "always", "sometimes", but got "eventually"'],
  [property('always', { broken: () => null }), 'the property "p" returned null'],
  [property('sometimes', { seen: returnsPromise }), 'the property "p" returned a promise'],
  [{ title: 'mine' }, 'ModelSpace has no option `title`'],
  [{ actions: returnsPromise }, 'the function "actions" returned a promise'],
])('a model with %j is refused: %s', (change, message) => {
  expect(() => searchModel(change)).toThrow(message)
})

describe('the options of a search', () => {
  const initial = [{ processes: [0], shared: 0, messages: [] }]
  const space = new ModelSpace({ initial, actions: () => undefined })

  test.each([
    {
      run: search,
      options: { order: 'bredth' },
      message: 'search: `order` must be one of "breadth", "depth", but got "bredth"',
    },
    { run: search, options: { crashes: 1 }, message: 'search has no option `crashes`: pass it to `new ActorSpace`' },
    { run: search, options: { stop: 'first' }, message: 'search: `stop` must be one of' },
    {
      run: search,
      options: { maxStates: NaN },
      message: 'search: `maxStates` must be a number, 0 or greater, but got NaN',
    },
    {
      run: randomWalk,
      options: { walks: 0 },
      message: 'randomWalk: `walks` must be a number greater than 0, but got 0',
    },
    { run: searchWithSleepSets, options: { stop: 'first' }, message: 'searchWithSleepSets: `stop` must be one of' },
  ])('are refused: $message', ({ run, options, message }) => {
    expect(() => run(space, options as never)).toThrow(message)
  })
})
