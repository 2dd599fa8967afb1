import { testAgainstBruteForce } from '../../test/fixtures/history/brute-force-comparison.ts'
import { flip, oneIn, pick, type Workload } from '../../test/fixtures/history/random-histories.ts'
import { choose } from '../core/index.ts'
import type { RandomState } from '../core/index.ts'
import { store } from './index.ts'
import type { StoreOperation, StoreRequest, StoreResult } from './index.ts'
import { at as stateAtRevision, run as runStoreRequest } from './models/store-run.ts'
import type { StoreState } from './models/store-run.ts'

// Compares Synod's linearizability checkers with a brute-force search, on small random histories of a model of etcd's
// store. Each write creates a new revision. A read may ask for an earlier one, unless `compact` has discarded it.
//
// A workload says how to draw an operation, its correct result, and a result that may be wrong.

/** A revision that these short histories practically never reach, so that reading it fails. */
const futureRevision = 9

function randomStoreRequest(random: RandomState, { isInTransaction } = { isInTransaction: false }): StoreRequest {
  const key = oneIn(random, 3) ? 'b' : 'a'
  const type = isInTransaction ? pick(random, ['get', 'put', 'delete']) : pick(random, ['get', 'put', 'delete', 'txn'])
  switch (type) {
    case 'get': {
      // The end '\0' selects all keys from `key` on. A serializable read may return a stale state.
      const range = oneIn(random, 4) ? { end: '\0' } : {}
      const hasRevision = oneIn(random, isInTransaction ? 2 : 3)
      const revision = hasRevision ? { revision: pick(random, [1, 2, 3, futureRevision]) } : {}
      const staleness = !isInTransaction && oneIn(random, 4) ? { serializable: true } : {}
      return { type, key, ...range, ...revision, ...staleness }
    }
    case 'put':
      return { type, key, value: flip(random) ? 'x' : 'y' }
    case 'delete':
      return { type, key }
    case 'txn': {
      // A transaction runs `success` if the comparison holds, and `failure` otherwise.
      const success = [randomStoreRequest(random, { isInTransaction: true })]
      const failure = flip(random) ? [randomStoreRequest(random, { isInTransaction: true })] : []
      return { type, compare: [{ key, target: 'version', is: '=', operand: choose(random, 2) }], success, failure }
    }
  }
}

function randomStoreOperation(random: RandomState): StoreOperation {
  return oneIn(random, 4) ? { type: 'compact', revision: 1 + choose(random, 3) } : randomStoreRequest(random)
}

function correctStoreResult(state: StoreState, operation: StoreOperation, random: RandomState): StoreResult {
  if (operation.type === 'compact') {
    if (operation.revision > state.revision) return { type: 'error', error: 'future-revision' }
    if (operation.revision <= state.compacted) return { type: 'error', error: 'compacted' }
    return { type: 'compact', revision: state.revision }
  }

  // Half of the serializable reads see the previous revision, if there is one.
  const isStale = operation.type === 'get' && operation.serializable === true && flip(random)
  const visibleState = isStale ? (stateAtRevision(state, state.revision - 1) ?? state) : state
  const { after, response } = runStoreRequest(visibleState, operation as StoreRequest)
  return response.type === 'error' ? response : { ...response, revision: after.revision }
}

const storeModel = store()

/** Returns a random error, or the result that the operation would have in a store with another, random past. */
function randomStoreResult(operation: StoreOperation, random: RandomState): StoreResult {
  const mayFail = operation.type === 'compact' || operation.type === 'txn'
  if (mayFail && flip(random)) return { type: 'error', error: flip(random) ? 'compacted' : 'future-revision' }

  // Build that past from up to three operations. Given no result, `step` applies an operation without checking one.
  const anyResult = undefined
  let otherState = storeModel.initial
  for (let stepsLeft = choose(random, 4); stepsLeft > 0; stepsLeft--)
    otherState = storeModel.step(otherState, randomStoreOperation(random), anyResult) ?? otherState
  return correctStoreResult(otherState, operation, random)
}

const storeWorkload: Workload<StoreOperation, StoreResult, StoreState> = {
  model: storeModel,
  randomOperation: randomStoreOperation,
  correctResult: correctStoreResult,
  randomResult: randomStoreResult,
  // What a watch would report after an operation: the new revision and its changes, if there is one.
  observation: (before, { revision, changes }) => (revision === before.revision ? undefined : { revision, changes }),
}

testAgainstBruteForce('a store with compactions', storeWorkload)

// Here the reads often ask for a revision that has been compacted, or that does not exist yet.
testAgainstBruteForce('a store with frequent errors', {
  ...storeWorkload,
  randomOperation: (random): StoreOperation => {
    const type = pick(random, ['compact', 'put', 'get', 'txn'])
    if (type === 'compact') return { type, revision: 2 + choose(random, 2) }
    if (type === 'put') return { type, key: 'a', value: 'x' }
    if (type === 'get') return { type, key: 'a', revision: 1 }
    const compare = [{ key: 'a', target: 'version', is: '=', operand: 1 + choose(random, 2) }] as const
    return { type, compare, success: [{ type: 'get', key: 'a', revision: futureRevision }], failure: [] }
  },
})
