import { expect, test } from 'vitest'
import { choose, seeded } from '../core/index.ts'
import type { RandomState } from '../core/index.ts'
import { callsOf, partition } from './calls.ts'
import type { Call } from './call.ts'
import {
  check,
  explain,
  IncrementalChecker,
  keyValue,
  lock,
  nondeterministicRegister,
  queue,
  Recorder,
  register,
  set,
  store,
} from './index.ts'
import type {
  Change,
  History,
  KeyValueOperation,
  LockOperation,
  Model,
  QueueOperation,
  RegisterOperation,
  SetOperation,
  StoreOperation,
  StoreRequest,
  StoreResult,
  SubsetOperation,
} from './index.ts'
import { at as stateAtRevision, run as runStoreRequest } from './models/store-run.ts'
import type { StoreState } from './models/store-run.ts'

// Tests Synod's linearizability checkers against a brute-force search that follows the definition directly.
//
// A _history_ records the calls that clients made, with the time at which each was invoked and returned. A _model_,
// such as a register or a queue, says which results are correct. A history is _linearizable_ if its calls can be put in
// one order that the model accepts, and in which a call that returned before another was invoked comes first. A call's
// outcome is `ok` (it took effect), `rejected` (it did not), or `unknown` (it may take effect at any time, or never).
//
// The tests generate small random histories, some with wrong results. `SEEDS=50000 npx vitest run brute-force` runs
// more.

const seeds = Number(process.env['SEEDS'] ?? 700)

// Random choices. `choose(random, n)` returns an integer from 0 to n - 1.

const oneIn = (random: RandomState, n: number): boolean => choose(random, n) === 0
const flip = (random: RandomState): boolean => oneIn(random, 2)

function pick<const Item>(random: RandomState, items: readonly Item[]): Item {
  return items[choose(random, items.length)] as Item
}

// The brute-force search

type Verdict = 'linearizable' | 'not-linearizable'

/** A call for the search to place. If it is not required, the search may also leave it out. */
interface Candidate<Operation, Result> {
  readonly call: Call<Operation, Result>
  readonly isRequired: boolean
}

/** A call with its index in the list of calls, which is in order of invocation. */
interface IndexedCall {
  readonly call: Call
  readonly index: number
}

/** Whether `a` returned before `b` was invoked. If those two times are equal, that is known only within one client. */
function precedes(a: IndexedCall, b: IndexedCall): boolean {
  if (a.index === b.index) return false
  if (a.call.returned < b.call.invoked) return true
  return a.call.returned === b.call.invoked && a.call.client === b.call.client && a.index < b.index
}

/** Represents a set of calls as a number, in which bit i stands for the call with index i. */
function bitSetOf(calls: readonly IndexedCall[]): number {
  return calls.reduce((bits, { index }) => bits | (1 << index), 0)
}

/** Whether the required calls, with any subset of the others, have an order that respects real time and the model. */
function isLinearizable<Operation, Result, State>(
  candidates: readonly Candidate<Operation, Result>[],
  model: Model<Operation, Result, State>,
): boolean {
  const all = candidates.map((candidate, index) => ({ ...candidate, index }))
  const required = all.filter(({ isRequired }) => isRequired)
  const requiredBits = bitSetOf(required)
  const constraints = all.map((current) => ({
    call: current.call,
    ownBit: bitSetOf([current]),
    requiredPredecessors: bitSetOf(required.filter((other) => precedes(other, current))),
    successors: bitSetOf(all.filter((other) => precedes(current, other))),
  }))
  // The positions of the search that have already been found to lead nowhere.
  const deadEnds = new Set<string>()

  // Whether an order that begins with the calls in the bit set `placed`, and has reached `state`, can be completed.
  const canComplete = (placed: number, state: State): boolean => {
    if ((placed & requiredBits) === requiredBits) return true

    const position = `${placed} ${JSON.stringify(state)}`
    if (deadEnds.has(position)) return false

    // Try each call as the next one.
    const hasCompletion = constraints.some(({ call, ownBit, requiredPredecessors, successors }) => {
      const isPlaced = (placed & ownBit) !== 0
      const lacksPredecessor = (placed & requiredPredecessors) !== requiredPredecessors
      const hasPlacedSuccessor = (placed & successors) !== 0
      if (isPlaced || lacksPredecessor || hasPlacedSuccessor) return false

      // `step` returns undefined if the call's result is impossible in this state.
      const nextState = model.step(state, call.operation, call.result)
      return nextState !== undefined && canComplete(placed | ownBit, nextState)
    })
    if (!hasCompletion) deadEnds.add(position)
    return hasCompletion
  }

  return canComplete(0, model.initial)
}

/**
 * Returns the calls that were not rejected, in groups that can be checked independently. A key-value model, for
 * example, has one such _partition_ for each key.
 */
function partitionsOf<Operation, Result, State>(
  { events }: Pick<History<Operation, Result>, 'events'>,
  model: Model<Operation, Result, State>,
): Call<Operation, Result>[][] {
  // A history may also hold observations, such as a watch's events. `model.observe` turns each into a call.
  const calls = callsOf({ model: model.name, events }, model.observe?.bind(model))
  const notRejected = calls.filter(({ outcome }) => outcome !== 'rejected')
  return [...partition(notRejected, model).values()]
}

function verdictByBruteForce<Operation, Result, State>(
  history: Pick<History<Operation, Result>, 'events'>,
  model: Model<Operation, Result, State>,
): Verdict {
  const isEachPartitionLinearizable = partitionsOf(history, model).every((calls) => {
    const candidates = calls.map((call) => ({ call, isRequired: call.outcome === 'ok' }))
    return isLinearizable(candidates, model)
  })
  return isEachPartitionLinearizable ? 'linearizable' : 'not-linearizable'
}

// Random histories

/** Generates operations and results for one model. */
interface Workload<Operation, Result, State> {
  readonly model: Model<Operation, Result, State>
  readonly randomOperation: (random: RandomState) => Operation
  readonly correctResult: (state: State, operation: Operation, random: RandomState) => Result
  /** A result of the right type, which may be wrong. */
  readonly randomResult: (operation: Operation, random: RandomState) => Result
  /** What a watch would report when the state goes from `before` to `after`, if anything. */
  readonly observation?: (before: State, after: State) => { revision: number; changes: readonly Change[] } | undefined
}

/**
 * Simulates clients of a correct system, but replaces some of their results with random ones. An operation takes effect
 * at its invocation, at its response, or long after its client has timed out.
 */
function randomHistory<Operation, Result, State>(
  random: RandomState,
  { model, randomOperation, correctResult, randomResult, observation }: Workload<Operation, Result, State>,
): History<Operation, Result> {
  const eventCount = 6 + choose(random, 8)
  const clientCount = 2 + choose(random, 3)
  // The time between two events is below this limit. It is often 0, so many events share a timestamp.
  const timeStepLimit = 1 + choose(random, 3)
  const timeoutsPerTenCalls = pick(random, [0, 1, 4, 7])
  const callsPerRandomResult = pick(random, [2, 4, 8])

  const recorder = new Recorder<Operation, Result>(model.name)
  // Each client's operation in flight. `result` is set if the operation has already taken effect.
  const inFlight = new Map<string, { operation: Operation; result?: Result }>()
  // Operations whose client has timed out before they took effect.
  const timedOut: Operation[] = []
  let state = model.initial
  let time = 0

  const execute = (operation: Operation): Result => {
    const result = correctResult(state, operation, random)
    const nextState = model.step(state, operation, result) ?? state
    const observed = oneIn(random, 3) ? observation?.(state, nextState) : undefined
    if (observed !== undefined) recorder.observed(time, observed.revision, observed.changes)
    state = nextState
    return result
  }

  const beginCall = (client: string): void => {
    const operation = randomOperation(random)
    recorder.invoke(client, time, operation)
    const takesEffectNow = flip(random)
    inFlight.set(client, takesEffectNow ? { operation, result: execute(operation) } : { operation })
  }

  const endCall = (client: string, { operation, result }: { operation: Operation; result?: Result }): void => {
    inFlight.delete(client)
    // The lowest rolls are timeouts, the highest roll is a rejection, and the others succeed.
    const roll = choose(random, 10)
    if (roll < timeoutsPerTenCalls) {
      recorder.unknown(client, time, 'timeout')
      if (result === undefined) timedOut.push(operation)
    } else if (roll === 9 && (result === undefined || oneIn(random, 3))) {
      // Sometimes a call is rejected although it has taken effect. That is a bug, which the checkers must notice.
      recorder.rejected(client, time, 'no leader')
    } else {
      const trueResult = result === undefined ? execute(operation) : result
      recorder.ok(client, time, oneIn(random, callsPerRandomResult) ? randomResult(operation, random) : trueResult)
    }
  }

  for (let i = 0; i < eventCount; i++) {
    time += choose(random, timeStepLimit)
    // Sometimes one of the operations that timed out takes effect now.
    if (timedOut.length > 0 && oneIn(random, 3)) {
      const [lateOperation] = timedOut.splice(choose(random, timedOut.length), 1)
      if (lateOperation !== undefined) execute(lateOperation)
    }

    const client = `c${choose(random, clientCount)}`
    const call = inFlight.get(client)
    if (call === undefined) beginCall(client)
    else endCall(client, call)
  }
  return recorder.history()
}

// Comparing the checkers with the brute-force search

/**
 * Expects both checkers to reach the verdict of the brute-force search, and returns that verdict. `check` takes a whole
 * history, and `IncrementalChecker` takes one event at a time. With a tight limit on its resources, a checker may give
 * up and say `unknown`, but it must never be wrong.
 */
function expectCorrectVerdicts<Operation, Result, State>(
  history: History<Operation, Result>,
  model: Model<Operation, Result, State>,
  random: RandomState,
): Verdict {
  const expected = verdictByBruteForce(history, model)
  expect(check(history, model).outcome, 'by the search').toBe(expected)

  const withStepLimit = check(history, model, { steps: 1 + choose(random, 20) })
  const withMemoryLimit = check(history, model, { bytes: 3000 + choose(random, 9000) })
  expect([expected, 'unknown'], 'with a step limit').toContain(withStepLimit.outcome)
  expect([expected, 'unknown'], 'with a memory limit').toContain(withMemoryLimit.outcome)

  const checker = new IncrementalChecker(model)
  // For some histories, also compare the verdict after each event with that for the history so far.
  const comparesEachPrefix = oneIn(random, 8)
  for (const [i, event] of history.events.entries()) {
    const verdict = checker.feed(event)
    if (comparesEachPrefix) {
      const prefix = { events: history.events.slice(0, i + 1) }
      expect(verdict, `after event ${i + 1}`).toBe(verdictByBruteForce(prefix, model))
    }
  }
  expect(checker.verdict, 'incrementally').toBe(expected)

  // The incremental checker tracks each state that the system may be in, which it calls a configuration.
  const configurationsMax = 1 + choose(random, 6)
  const limitedChecker = new IncrementalChecker(model, configurationsMax)
  for (const event of history.events) limitedChecker.feed(event)
  expect([expected, 'unknown'], 'with few configurations').toContain(limitedChecker.verdict)
  return expected
}

/**
 * Checks how Synod explains a history that is not linearizable. The explanation has three parts:
 *
 * - `blocked`: the call at whose response the history stops being linearizable.
 * - `proof`: a few calls that cannot all have taken effect, whatever happened to the other calls.
 * - `window`: a shorter list of calls around `blocked`, which cannot all have taken effect after the earlier calls.
 */
function expectValidExplanation<Operation, Result, State>(
  history: History<Operation, Result>,
  model: Model<Operation, Result, State>,
): void {
  const verdict = check(history, model)
  if (verdict.outcome !== 'not-linearizable') throw new Error(verdict.outcome)

  // `calls` is the partition that is not linearizable.
  const { blocked, calls } = verdict
  expect(partitionsOf(history, model)).toContainEqual(calls)

  // Whether no valid order exists, even if only the calls that `isRequired` selects have to take effect.
  const isImpossible = (all: readonly Call<Operation, Result>[], isRequired: (call: Call) => boolean): boolean => {
    const candidates = all.map((call) => ({ call, isRequired: call.outcome === 'ok' && isRequired(call) }))
    return !isLinearizable(candidates, model)
  }

  const { window, proof } = explain(verdict, model)
  expect(proof.every((call) => includesCall(calls, call))).toBe(true)
  const isProofImpossible = isImpossible(calls, (call) => includesCall(proof, call))
  expect(isProofImpossible, 'the proof').toBe(true)

  // Some models can infer from the other responses what became of a call with an unknown outcome. `model.prepare` does
  // that, and `blocked` and `window` are based on its result.
  const preparedCalls = model.prepare?.(calls) ?? calls

  const isImpossibleAtBlocked = isImpossible(preparedCalls, ({ returned }) => returned <= blocked.returned)
  const isImpossibleEarlier = isImpossible(preparedCalls, ({ returned }) => returned < blocked.returned)
  expect(isImpossibleAtBlocked).toBe(true)
  expect(isImpossibleEarlier).toBe(false)
  expect(includesCall(window, blocked)).toBe(true)

  const quietTime = lastQuietTimeBefore(window, preparedCalls, blocked)
  const isWindowImpossible = isImpossible(
    preparedCalls,
    (call) => call.returned <= quietTime || includesCall(window, call),
  )
  expect(isWindowImpossible, 'the window, after the earlier calls').toBe(true)
}

/**
 * Returns the last time before the window at which no call was in flight, or -1 if there is none. Only successful calls
 * that return no later than `blocked` count as in flight.
 */
function lastQuietTimeBefore(window: readonly Call[], calls: readonly Call[], blocked: Call): number {
  const countedCalls = calls.filter(({ outcome, returned }) => outcome === 'ok' && returned <= blocked.returned)
  const isBeforeWindow = (time: number): boolean => window.every(({ invoked }) => time < invoked)
  const isQuiet = (time: number): boolean =>
    !countedCalls.some(({ invoked, returned }) => invoked <= time && time < returned)

  const eventTimes = calls.flatMap(({ invoked, returned }) => [invoked, returned])
  return Math.max(-1, ...eventTimes.filter(isBeforeWindow).filter(isQuiet))
}

/** Like `includes`, but compares calls by their contents. */
function includesCall(calls: readonly Call[], wanted: Call): boolean {
  return calls.some(
    (call) =>
      call.client === wanted.client &&
      call.invoked === wanted.invoked &&
      call.returned === wanted.returned &&
      JSON.stringify([call.operation, call.result]) === JSON.stringify([wanted.operation, wanted.result]),
  )
}

/** Declares the test for one workload. */
function testAgainstBruteForce<Operation, Result, State>(
  name: string,
  workload: Workload<Operation, Result, State>,
): void {
  test(`verdicts and explanations for ${name} match the definition`, { timeout: 60_000 + 50 * seeds }, () => {
    const verdictCounts = { linearizable: 0, 'not-linearizable': 0 }
    for (let seed = 1; seed <= seeds; seed++) {
      const random = seeded(seed)
      const history = randomHistory(random, workload)
      try {
        const verdict = expectCorrectVerdicts(history, workload.model, random)
        verdictCounts[verdict]++
        if (verdict === 'not-linearizable') expectValidExplanation(history, workload.model)
      } catch (error) {
        const lines = history.events.map((event) => JSON.stringify(event))
        throw new Error(`seed ${seed}:\n${lines.join('\n')}`, { cause: error })
      }
    }

    // Both verdicts must be common, or the test would prove little.
    expect(Math.min(...Object.values(verdictCounts))).toBeGreaterThan(seeds / 8)
  })
}

// The workloads. An operation that has nothing to return has the result null.

/** Returns `model.answer`, the model's own function for computing the correct result. Not every model has one. */
function answerOf<Operation, Result, State>(
  model: Model<Operation, Result, State>,
): (state: State, operation: Operation) => Result {
  const answer = model.answer?.bind(model)
  if (answer === undefined) throw new Error(`${model.name} does not implement answer()`)
  return answer
}

testAgainstBruteForce('a register with compare-and-set', {
  model: register(0),
  randomOperation: (random): RegisterOperation => {
    const type = pick(random, ['read', 'write', 'cas'])
    if (type === 'read') return { type }
    if (type === 'write') return { type, value: choose(random, 2) }
    return { type, from: choose(random, 3), to: choose(random, 3) }
  },
  correctResult: answerOf(register(0)),
  randomResult: ({ type }, random) => {
    if (type === 'read') return choose(random, 3)
    return type === 'write' ? null : flip(random)
  },
})

testAgainstBruteForce('a key-value store', {
  model: keyValue(),
  randomOperation: (random): KeyValueOperation => {
    const key = oneIn(random, 4) ? 'j' : 'k'
    const type = pick(random, ['get', 'put', 'append'])
    if (type === 'get') return { type, key }
    return { type, key, value: flip(random) ? 'x' : 'y' }
  },
  correctResult: answerOf(keyValue()),
  randomResult: ({ type }, random) => (type === 'get' ? pick<string>(random, ['', 'x', 'y', 'xy', 'xx']) : null),
})

testAgainstBruteForce('a set', {
  model: set(),
  randomOperation: (random): SetOperation => {
    const type = pick(random, ['read', 'add', 'remove'])
    return type === 'read' ? { type } : { type, value: choose(random, 3) }
  },
  correctResult: (state, { type }) => (type === 'read' ? state : null),
  randomResult: ({ type }, random) => (type === 'read' ? [0, 1, 2].filter(() => flip(random)) : null),
})

testAgainstBruteForce('a queue', {
  model: queue(),
  randomOperation: (random): QueueOperation =>
    flip(random) ? { type: 'enqueue', value: choose(random, 3) } : { type: 'dequeue' },
  correctResult: answerOf(queue()),
  randomResult: ({ type }, random) => (type === 'enqueue' ? null : pick<number | null>(random, [null, 0, 1, 2])),
})

testAgainstBruteForce('a lock', {
  model: lock(),
  randomOperation: (random): LockOperation => ({
    type: flip(random) ? 'acquire' : 'release',
    holder: flip(random) ? 'a' : 'b',
  }),
  correctResult: answerOf(lock()),
  randomResult: (_, random) => flip(random),
})

// This register stores an arbitrary subset of each list that is written to it. So the model's state is a list of all
// the contents that the register may have, and a correct read may return any of them.
testAgainstBruteForce('a nondeterministic register', {
  model: nondeterministicRegister(),
  randomOperation: (random): SubsetOperation => {
    const type = pick(random, ['put-any', 'get-any', 'get-all'])
    return type === 'put-any' ? { type, value: [0, 1].filter(() => flip(random)) } : { type }
  },
  correctResult: (possibleContents, { type }, random) => (type === 'put-any' ? null : pick(random, possibleContents)),
  randomResult: ({ type }, random) => (type === 'put-any' ? null : [0, 1].filter(() => flip(random))),
})

// The last two workloads use a model of etcd's store. Each write creates a new revision. A read may ask for an earlier
// revision, unless a `compact` operation has discarded that revision.

/** A revision that these short histories practically never reach, so that reading it fails. */
const futureRevision = 9

function randomStoreRequest(random: RandomState, { isInTransaction } = { isInTransaction: false }): StoreRequest {
  const key = oneIn(random, 3) ? 'b' : 'a'
  const type = isInTransaction ? pick(random, ['get', 'put', 'delete']) : pick(random, ['get', 'put', 'delete', 'txn'])
  switch (type) {
    case 'get': {
      // The end '\0' selects all keys from `key` on. A serializable read may return a stale state.
      const range = oneIn(random, 4) ? { end: '\0' } : {}
      const revision = oneIn(random, isInTransaction ? 2 : 3)
        ? { revision: pick(random, [1, 2, 3, futureRevision]) }
        : {}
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
