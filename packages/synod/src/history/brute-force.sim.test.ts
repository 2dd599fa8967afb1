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
import { at, run } from './models/store-run.ts'
import type { StoreState } from './models/store-run.ts'

// Goal: the search, the incremental checker and the explanations agree with the definition of linearizability. Method:
// generate small histories in which some results are random, and check them by trying every order of every subset of
// the optional calls. Many events share a timestamp. An operation takes effect at its invocation, at its response, or
// long after its client timed out.
// `SEEDS=50000 npx vitest run brute-force` runs more seeds.

/** A call, and whether it must take effect. It can do so only between its invocation and its response. */
interface Candidate<Operation, Result> {
  readonly call: Call<Operation, Result>
  readonly isRequired: boolean
}

/** Whether the required calls, with any subset of the others, have an order that respects real time and the model. */
function isLinearizable<Operation, Result, State>(
  candidates: readonly Candidate<Operation, Result>[],
  model: Model<Operation, Result, State>,
): boolean {
  const all = candidates.map((_, i) => i)
  // Sets of calls are bit sets. For each call: the required calls that precede it, and all calls that follow it.
  const predecessors = all.map((i) =>
    bits(all.filter((k) => candidates[k]?.isRequired === true && precedes(candidates, k, i))),
  )
  const successors = all.map((i) => bits(all.filter((k) => precedes(candidates, i, k))))
  const needed = bits(all.filter((i) => candidates[i]?.isRequired === true))
  const deadEnds = new Set<string>()

  // Whether the order that has placed these calls and reached this state can be completed.
  const extend = (placed: number, state: State): boolean => {
    if ((placed & needed) === needed) return true

    const here = `${placed} ${JSON.stringify(state)}`
    if (deadEnds.has(here)) return false

    const canExtend = candidates.some(({ call }, i) => {
      const isPlaced = ((placed >>> i) & 1) === 1
      const lacksPredecessor = ((predecessors[i] ?? 0) & ~placed) !== 0
      const isOvertaken = ((successors[i] ?? 0) & placed) !== 0
      if (isPlaced || lacksPredecessor || isOvertaken) return false

      const after = model.step(state, call.operation, call.result)
      return after !== undefined && extend(placed | (1 << i), after)
    })
    if (!canExtend) deadEnds.add(here)
    return canExtend
  }

  return extend(0, model.initial)
}

/** Returns the bit set of these positions. */
function bits(places: readonly number[]): number {
  return places.reduce((sum, place) => sum | (1 << place), 0)
}

/**
 * Whether call `i` precedes call `k` in real time. Events with the same timestamp are ordered only within one client.
 */
function precedes(candidates: readonly Candidate<unknown, unknown>[], i: number, k: number): boolean {
  const a = candidates[i]?.call
  const b = candidates[k]?.call
  if (a === undefined || b === undefined || i === k) return false
  return a.returned < b.invoked || (a.client === b.client && a.returned === b.invoked && i < k)
}

/** Generates operations for a model, with correct and random results. */
interface Workload<Operation, Result, State> {
  readonly model: Model<Operation, Result, State>
  readonly operation: (random: RandomState) => Operation
  /** A correct result in this state, and a random one that may be wrong. */
  readonly answer: (state: State, operation: Operation, random: RandomState) => Result
  readonly guess: (operation: Operation, random: RandomState) => Result
  /** The changes that an observer sees between two states. */
  readonly changes?: (before: State, after: State) => { revision: number; changes: readonly Change[] } | undefined
}

/** Simulates clients of a correct system, but replaces some of their results with guesses. */
function randomHistory<Operation, Result, State>(
  random: RandomState,
  { model, operation: draw, answer, guess, changes }: Workload<Operation, Result, State>,
): History<Operation, Result> {
  const recorder = new Recorder<Operation, Result>(model.name)
  // An operation in flight has a result once it has taken effect.
  const inFlight = new Map<string, { operation: Operation; result?: Result }>()
  // Operations whose client has timed out, and which may still take effect.
  const late: Operation[] = []
  const events = 6 + choose(random, 8)
  const clients = 2 + choose(random, 3)
  const timeStep = 1 + choose(random, 3)
  // Of ten operations, this many time out. Of `resultsPerGuess` results, one is a guess.
  const timeoutsInTen = [0, 1, 4, 7][choose(random, 4)] ?? 0
  const resultsPerGuess = [2, 4, 8][choose(random, 3)] ?? 2
  let { initial: state } = model
  let time = 0

  const execute = (operation: Operation): Result => {
    const result = answer(state, operation, random)
    const after = model.step(state, operation, result) ?? state
    const seen = choose(random, 3) === 0 ? changes?.(state, after) : undefined
    if (seen !== undefined) recorder.observed(time, seen.revision, seen.changes)
    state = after
    return result
  }

  for (let i = 0; i < events; i++) {
    time += choose(random, timeStep)
    if (late.length > 0 && choose(random, 3) === 0)
      for (const operation of late.splice(choose(random, late.length), 1)) execute(operation)

    // A random client starts an operation, or gets the outcome of the one that it has in flight.
    const client = `c${choose(random, clients)}`
    const waiting = inFlight.get(client)
    if (waiting === undefined) {
      const operation = draw(random)
      recorder.invoke(client, time, operation)
      inFlight.set(client, choose(random, 2) === 0 ? { operation, result: execute(operation) } : { operation })
      continue
    }

    inFlight.delete(client)
    const { operation, result } = waiting
    const fate = choose(random, 10)
    if (fate < timeoutsInTen) {
      recorder.unknown(client, time, 'timeout')
      if (result === undefined) late.push(operation)
    } else if (fate === 9 && (result === undefined || choose(random, 3) === 0)) {
      // One in ten is rejected. Sometimes it has taken effect nevertheless, which the checkers must notice.
      recorder.rejected(client, time, 'no leader')
    } else {
      const truth = result === undefined ? execute(operation) : result
      recorder.ok(client, time, choose(random, resultsPerGuess) === 0 ? guess(operation, random) : truth)
    }
  }
  return recorder.history()
}

/** Returns the calls that were not rejected, by partition. */
function partsOf<Operation, Result, State>(
  { events }: Pick<History<Operation, Result>, 'events'>,
  model: Model<Operation, Result, State>,
): Call<Operation, Result>[][] {
  const calls = callsOf({ model: model.name, events }, model.observe?.bind(model))
  const happened = calls.filter(({ outcome }) => outcome !== 'rejected')
  return [...partition(happened, model).values()]
}

/** The verdict according to the definition of linearizability. */
function verdictByDefinition<Operation, Result, State>(
  history: Pick<History<Operation, Result>, 'events'>,
  model: Model<Operation, Result, State>,
): 'linearizable' | 'not-linearizable' {
  const isEachPartLinearizable = partsOf(history, model).every((calls) => {
    const candidates = calls.map((call) => ({ call, isRequired: call.outcome === 'ok' }))
    return isLinearizable(candidates, model)
  })
  return isEachPartLinearizable ? 'linearizable' : 'not-linearizable'
}

/** Compares both checkers with the definition, with and without limits. */
function expectVerdicts<Operation, Result, State>(
  history: History<Operation, Result>,
  model: Model<Operation, Result, State>,
  random: RandomState,
): 'linearizable' | 'not-linearizable' {
  const expected = verdictByDefinition(history, model)
  expect(check(history, model).outcome, 'by the search').toBe(expected)

  const withStepLimit = check(history, model, { steps: 1 + choose(random, 20) })
  const withMemoryLimit = check(history, model, { bytes: 3000 + choose(random, 9000) })
  expect([expected, 'unknown'], 'with a step limit').toContain(withStepLimit.outcome)
  expect([expected, 'unknown'], 'with a memory limit').toContain(withMemoryLimit.outcome)

  const checker = new IncrementalChecker(model)
  const checksEachEvent = choose(random, 8) === 0
  for (const [i, event] of history.events.entries()) {
    const verdict = checker.feed(event)
    if (!checksEachEvent) continue
    expect(verdict, `after event ${i + 1}`).toBe(verdictByDefinition({ events: history.events.slice(0, i + 1) }, model))
  }
  expect(checker.verdict, 'incrementally').toBe(expected)

  const bounded = new IncrementalChecker(model, 1 + choose(random, 6))
  for (const event of history.events) bounded.feed(event)
  expect([expected, 'unknown'], 'with few configurations').toContain(bounded.verdict)
  return expected
}

/** Checks that the proof and the window are not linearizable, whatever happened to the other calls. */
function expectProofs<Operation, Result, State>(
  history: History<Operation, Result>,
  model: Model<Operation, Result, State>,
): void {
  const verdict = check(history, model)
  if (verdict.outcome !== 'not-linearizable') throw new Error(verdict.outcome)

  const { blocked, calls } = verdict
  // Whether the calls are not linearizable, even if only the selected ones have to take effect.
  const isRefuted = (all: readonly Call<Operation, Result>[], isRequired: (call: Call) => boolean): boolean => {
    const candidates = all.map((call) => ({ call, isRequired: call.outcome === 'ok' && isRequired(call) }))
    return !isLinearizable(candidates, model)
  }
  const isAmong = (some: readonly Call[], call: Call): boolean => some.some((other) => isSame(other, call))

  expect(partsOf(history, model)).toContainEqual(calls)

  const { window, proof } = explain(verdict, model)
  expect(proof.every((call) => isAmong(calls, call))).toBe(true)
  const proves = isRefuted(calls, (call) => isAmong(proof, call))
  expect(proves, 'the proof').toBe(true)

  // The window and the blocked call use all responses as evidence about calls with an unknown outcome.
  const known = model.prepare?.(calls) ?? calls
  // The history stops being linearizable exactly at the blocked call's response.
  const isRefutedAtBlocked = isRefuted(known, ({ returned }) => returned <= blocked.returned)
  const isRefutedEarlier = isRefuted(known, ({ returned }) => returned < blocked.returned)
  expect(isRefutedAtBlocked).toBe(true)
  expect(isRefutedEarlier).toBe(false)
  expect(isAmong(window, blocked)).toBe(true)

  // The window begins after the last moment at which no call was in flight.
  const quiescentTimes = known
    .flatMap(({ invoked, returned }) => [invoked, returned])
    .filter((time) => window.every(({ invoked }) => invoked > time))
    .filter((time) => !known.some((call) => isOpen(call, time) && call.returned <= blocked.returned))
  const quiescence = Math.max(-1, ...quiescentTimes)
  const isImpossible = isRefuted(known, (call) => call.returned <= quiescence || isAmong(window, call))
  expect(isImpossible, 'the window, after the earlier calls').toBe(true)
}

/** Whether the call is in flight at this time, and completes later. */
function isOpen({ invoked, returned, outcome }: Call, time: number): boolean {
  return outcome === 'ok' && invoked <= time && returned > time
}

function isSame(a: Call, b: Call): boolean {
  return (
    a.client === b.client &&
    a.invoked === b.invoked &&
    a.returned === b.returned &&
    JSON.stringify([a.operation, a.result]) === JSON.stringify([b.operation, b.result])
  )
}

const seeds = Number(process.env['SEEDS'] ?? 700)

function testAgainstDefinition<Operation, Result, State>(
  name: string,
  workload: Workload<Operation, Result, State>,
): void {
  test(`verdicts and explanations for ${name} match the definition`, { timeout: 60_000 + 50 * seeds }, () => {
    const seen = { linearizable: 0, 'not-linearizable': 0 }
    for (let seed = 1; seed <= seeds; seed++) {
      const random = seeded(seed)
      const history = randomHistory(random, workload)
      try {
        const verdict = expectVerdicts(history, workload.model, random)
        seen[verdict]++
        if (verdict === 'not-linearizable') expectProofs(history, workload.model)
      } catch (error) {
        const lines = history.events.map((event) => JSON.stringify(event))
        throw new Error(`seed ${seed}:\n${lines.join('\n')}`, { cause: error })
      }
    }

    // Both verdicts must be common, or the test would prove little.
    expect(Math.min(...Object.values(seen))).toBeGreaterThan(seeds / 8)
  })
}

const flip = (random: RandomState): boolean => choose(random, 2) === 0

/** Returns the model's own function for computing results. */
function answerOf<Operation, Result, State>(
  model: Model<Operation, Result, State>,
): (state: State, operation: Operation) => Result {
  const answer = model.answer?.bind(model)
  if (answer === undefined) throw new Error(`${model.name} does not implement answer()`)
  return answer
}

testAgainstDefinition('a register with compare-and-set', {
  model: register(0),
  operation: (random): RegisterOperation => {
    const kind = choose(random, 3)
    if (kind === 0) return { type: 'read' }
    if (kind === 1) return { type: 'write', value: choose(random, 2) }
    return { type: 'cas', from: choose(random, 3), to: choose(random, 3) }
  },
  answer: answerOf(register(0)),
  guess: ({ type }, random) => {
    if (type === 'read') return choose(random, 3)
    return type === 'write' ? null : flip(random)
  },
})

testAgainstDefinition('a key-value store', {
  model: keyValue(),
  operation: (random): KeyValueOperation => {
    const key = choose(random, 4) === 0 ? 'j' : 'k'
    const kind = choose(random, 3)
    if (kind === 0) return { type: 'get', key }
    return { type: kind === 1 ? 'put' : 'append', key, value: flip(random) ? 'x' : 'y' }
  },
  answer: answerOf(keyValue()),
  guess: ({ type }, random) => (type === 'get' ? (['', 'x', 'y', 'xy', 'xx'][choose(random, 5)] ?? '') : null),
})

testAgainstDefinition('a set', {
  model: set(),
  operation: (random): SetOperation => {
    const kind = choose(random, 3)
    return kind === 0 ? { type: 'read' } : { type: kind === 1 ? 'add' : 'remove', value: choose(random, 3) }
  },
  answer: (state, { type }) => (type === 'read' ? state : null),
  guess: ({ type }, random) => (type === 'read' ? [0, 1, 2].filter(() => flip(random)) : null),
})

testAgainstDefinition('a queue', {
  model: queue(),
  operation: (random): QueueOperation =>
    flip(random) ? { type: 'enqueue', value: choose(random, 3) } : { type: 'dequeue' },
  answer: answerOf(queue()),
  guess: ({ type }, random) => (type === 'enqueue' ? null : ([null, 0, 1, 2][choose(random, 4)] ?? null)),
})

testAgainstDefinition('a lock', {
  model: lock(),
  operation: (random): LockOperation => ({
    type: flip(random) ? 'acquire' : 'release',
    holder: flip(random) ? 'a' : 'b',
  }),
  answer: answerOf(lock()),
  guess: (_, random) => flip(random),
})

testAgainstDefinition('a nondeterministic register', {
  model: nondeterministicRegister(),
  operation: (random): SubsetOperation => {
    const kind = choose(random, 3)
    if (kind === 0) return { type: 'put-any', value: [0, 1].filter(() => flip(random)) }
    return { type: kind === 1 ? 'get-any' : 'get-all' }
  },
  answer: (states, { type }, random) => (type === 'put-any' ? null : (states[choose(random, states.length)] ?? [])),
  guess: ({ type }, random) => (type === 'put-any' ? null : [0, 1].filter(() => flip(random))),
})

/** Draws a request. `isInside` means that it is part of a transaction, so it cannot be another one. */
function storeRequest(random: RandomState, isInside = false): StoreRequest {
  const key = choose(random, 3) === 0 ? 'b' : 'a'
  switch (choose(random, isInside ? 3 : 4)) {
    case 0: {
      const range = choose(random, 4) === 0 ? { end: '\0' } : {}
      const past = choose(random, isInside ? 2 : 3) === 0 ? { revision: [1, 2, 3, 9][choose(random, 4)] ?? 1 } : {}
      const staleness = !isInside && choose(random, 4) === 0 ? { serializable: true } : {}
      return { type: 'get', key, ...range, ...past, ...staleness }
    }
    case 1:
      return { type: 'put', key, value: flip(random) ? 'x' : 'y' }
    case 2:
      return { type: 'delete', key }
    default: {
      const success = [storeRequest(random, true)]
      const failure = flip(random) ? [storeRequest(random, true)] : []
      return {
        type: 'txn',
        compare: [{ key, target: 'version', is: '=', operand: choose(random, 2) }],
        success,
        failure,
      }
    }
  }
}

function storeOperation(random: RandomState): StoreOperation {
  return choose(random, 4) === 0 ? { type: 'compact', revision: 1 + choose(random, 3) } : storeRequest(random)
}

function storeAnswer(state: StoreState, operation: StoreOperation, random: RandomState): StoreResult {
  if (operation.type === 'compact') {
    if (operation.revision > state.revision) return { type: 'error', error: 'future-revision' }
    if (operation.revision <= state.compacted) return { type: 'error', error: 'compacted' }
    return { type: 'compact', revision: state.revision }
  }

  const isStale = operation.type === 'get' && operation.serializable === true && flip(random)
  const source = (isStale ? at(state, state.revision - 1) : undefined) ?? state
  const { after, response } = run(source, operation as StoreRequest)
  return response.type === 'error' ? response : { ...response, revision: after.revision }
}

const storeModel = store()

const storeWorkload: Workload<StoreOperation, StoreResult, StoreState> = {
  model: storeModel,
  operation: storeOperation,
  answer: storeAnswer,
  // Returns a result from a different history, or an error, which has no revision.
  guess: (operation, random) => {
    const mayBeRefused = operation.type === 'compact' || operation.type === 'txn'
    if (mayBeRefused && flip(random)) return { type: 'error', error: flip(random) ? 'compacted' : 'future-revision' }

    let state = storeModel.initial
    for (let i = choose(random, 4); i > 0; i--)
      state = storeModel.step(state, storeOperation(random), undefined) ?? state
    return storeAnswer(state, operation, random)
  },
  changes: (before, after) => (after.revision === before.revision ? undefined : after),
}

testAgainstDefinition('a store with compactions', storeWorkload)

testAgainstDefinition('a store with frequent errors', {
  ...storeWorkload,
  operation: (random): StoreOperation => {
    const kind = choose(random, 4)
    if (kind === 0) return { type: 'compact', revision: 2 + choose(random, 2) }
    if (kind === 1) return { type: 'put', key: 'a', value: 'x' }
    if (kind === 2) return { type: 'get', key: 'a', revision: 1 }
    const compare = [{ key: 'a', target: 'version', is: '=', operand: 1 + choose(random, 2) }] as const
    return { type: 'txn', compare, success: [{ type: 'get', key: 'a', revision: 9 }], failure: [] }
  },
})
