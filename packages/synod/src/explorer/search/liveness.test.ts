import { describe, expect, test } from 'vitest'
import { choose, present, seeded, type Clocked, type Decides, type Environment } from '../../core/index.ts'
import { ActorSpace } from '../actors/actor-space.ts'
import type { System } from '../actors/system.ts'
import type { Space } from '../space.ts'
import { replay, type Finding } from './path.ts'
import { randomWalk } from './random-walk.ts'
import { search } from './search.ts'
import { searchWithSleepSets } from './sleep-sets.ts'

// Goal: an `eventually` property is violated exactly if a fair run avoids it. A run is fair if every event that stays
// due does happen. Deliveries, timeouts, restarts and inputs are due, but losses and crashes are not. Method: two nodes
// with scripted handlers, and small random graphs, on which every set of states is tried as the loop.

type Env = Environment<string, never> & Decides & Clocked
interface State {
  isReady: boolean
  isDone: boolean
}
/** Handlers by node and event, such as `a start` or `b ping`. */
type Script = Readonly<Record<string, (env: Env, state: State) => void>>

class Scripted {
  state: State = { isReady: false, isDone: false }
  private readonly env: Env
  private readonly script: Script

  constructor(env: Env, script: Script) {
    this.env = env
    this.script = script
  }

  restore(): void {}

  start(): void {
    this.receive('start')
  }

  timeout(timer: string): void {
    this.receive(timer)
  }

  receive(event: string): void {
    this.script[`${this.env.self} ${event}`]?.(this.env, this.state)
  }
}

type Change = Partial<System<Scripted, Env>>

/** A system of the nodes a and b, with the property that some node is eventually done. */
function spaceOf(script: Script, change: Change = {}): Space {
  return new ActorSpace<Scripted, Env, null>({
    nodes: ['a', 'b'],
    make: (env) => new Scripted(env, script),
    network: 'set',
    properties: [{ kind: 'eventually', name: 'done', holds: ({ nodes }) => nodes.some(({ state }) => state.isDone) }],
    ...change,
  })
}

/**
 * Returns `proven`, `unproven`, or the counterexample's events with `loop:` before those that repeat forever. If
 * nothing follows `loop:`, the run stays in its last state.
 */
function verdict(script: Script, change?: Change): string | string[] {
  const { findings, unproven } = search(spaceOf(script, change))
  const [finding] = findings
  if (finding === undefined) return unproven.length > 0 ? 'unproven' : 'proven'

  expectReplay(spaceOf(script, change), finding)
  return finding.path.map(({ event }) => event).toSpliced(finding.loopStart ?? 0, 0, 'loop:')
}

/** Checks that a counterexample can be replayed, and that its loop ends in the state in which it began. */
function expectReplay(space: Space, { start, path, loopStart }: Finding): void {
  const atLoopStart = replay(space, start.number, path.slice(0, loopStart))
  const atLoopEnd = replay(space, start.number, path)

  // `at` would be the index of a step that cannot be replayed.
  expect(atLoopEnd.at).toBeUndefined()
  const endText = space.stateText(present(atLoopEnd.state, 'the whole path must replay'))
  const startText = space.stateText(present(atLoopStart.state, 'the path to the loop must replay'))
  expect(endText).toBe(startText)
}

const finish = (_: Env, state: State): void => {
  state.isDone = true
}
/** Node a sends one ping, and b is done when it arrives. */
const once: Script = { 'a start': (env) => env.send('b', 'ping'), 'b ping': finish }
const retry = (env: Env): void => {
  env.send('b', 'ping')
  env.setTimer('retry', 1, 1)
}
/** Like `once`, but a keeps sending the ping. */
const retrying: Script = { 'a start': retry, 'a retry': retry, 'b ping': finish }

describe('an eventually property', () => {
  test('holds if only an unfair run avoids it', () => {
    expect(verdict(once)).toBe('proven')
    expect(verdict(retrying)).toBe('proven')
    expect(verdict(retrying, { bounds: { losses: 2 } })).toBe('proven')
  })

  test('is violated by a deadlock', () => {
    expect(verdict(once, { bounds: { losses: 1 } })).toEqual(['"ping" from a to b is lost', 'loop:'])
  })

  test('is violated by a livelock, whose loop has every event that is due', () => {
    expect(verdict({ ...retrying, 'b ping': () => undefined })).toEqual([
      'loop:',
      'b receives "ping" from a',
      'a: the timer retry fires',
    ])
  })

  test('is violated by a message that is ignored because it came too early', () => {
    const script: Script = {
      ...once,
      'b start': (env) => env.setTimer('ready', 1, 1),
      'b ready': (_, state) => void (state.isReady = true),
      'b ping': (_, state) => void (state.isDone = state.isReady),
    }

    expect(verdict(script)).toEqual(['b receives "ping" from a', 'b: the timer ready fires', 'loop:'])
  })

  test('is not helped by a timer without effect, or by luck', () => {
    // The timer keeps tossing a coin, which may always come up 0. Such a toss changes nothing, so the counterexample is
    // to stay in the first state.
    const toss = (env: Env, state: State): void => {
      state.isDone = env.choose(2) === 1
      if (!state.isDone) env.setTimer('toss', 1, 1)
    }

    expect(verdict({ 'a start': (env) => env.setTimer('toss', 1, 1), 'a toss': toss })).toEqual(['loop:'])
  })

  test('can rely on an input', () => {
    const inputs = [{ name: 'finish', call: (node: Scripted) => void (node.state.isDone = true) }]

    expect(verdict({}, { bounds: { inputs } })).toBe('proven')
  })

  test('can rely on a restart, unless crashed nodes stay down', () => {
    expect(verdict(retrying, { bounds: { crashes: 1 } })).toBe('proven')
    expect(verdict(retrying, { bounds: { crashes: 1 }, recovers: false })).toContain('b crashes')
  })

  test('must hold again after a crash', () => {
    expect(verdict(once, { bounds: { crashes: 1 } })).toEqual([
      'b receives "ping" from a',
      'b crashes',
      'b starts',
      'loop:',
    ])
  })

  test.each<Change['bounds']>([
    // The timer may not fire often enough to make up for the losses.
    { losses: 2, timeouts: { retry: 1 } },
    // The timer may never fire.
    { losses: 1, fires: () => false },
    // The state in which b is done is beyond the bounds.
    { within: ({ isDone }) => !isDone, timeouts: { retry: 0 } },
  ])('is unproven if a bound ends a run: %o', (bounds = {}) => {
    expect(verdict(retrying, { bounds })).toBe('unproven')
  })

  test('is unproven after any search that does not check it', () => {
    const reports = [
      search(spaceOf(once), { maxStates: 1 }),
      randomWalk(spaceOf(once)),
      searchWithSleepSets(spaceOf(once)),
    ]

    expect(reports.map(({ findings, unproven }) => [findings, unproven])).toEqual(reports.map(() => [[], ['done']]))
  })

  test.each<Change>([{ symmetric: true }, { network: 'duplicating' }, { bounds: { losses: 'any' } }])(
    'is refused with %o',
    (change) => expect(() => spaceOf(once, change)).toThrow(/an `eventually` property/),
  )
})

describe('a Byzantine node', () => {
  // Node c runs no protocol, and may send "ping" at any time.
  const byzantine = { c: ['ping'] }
  const script: Script = { 'b start': (env) => env.send('c', 'hello'), 'b ping': finish }

  test('may send its messages, but need not', () => {
    const properties: Change['properties'] = [
      { kind: 'sometimes', name: 'done', seen: ({ nodes }) => nodes.some(({ state }) => state.isDone) },
    ]

    const { findings } = search(spaceOf(script, { byzantine, properties }))
    expect(findings[0]?.path.map(({ event }) => event)).toEqual(['b receives "ping" from c'])
    expect(verdict(script, { byzantine })).toEqual(['loop:'])
  })

  test('is refused among the nodes, and with symmetry', () => {
    expect(() => spaceOf(script, { byzantine: { a: [] } })).toThrow('remove it from `nodes`')
    expect(() => spaceOf(script, { byzantine, symmetric: true })).toThrow('`byzantine`')
  })
})

test('a protocol may decide without listing that ability', () => {
  expect(verdict({ ...once, 'b start': (env) => env.decide(1, 0, undefined) })).toBe('proven')
})

test('a protocol that reads the time is told that there is no clock', () => {
  expect(() => verdict({ 'b start': (env) => env.now() })).toThrow(
    'b called env.now(), but the model checker has no clock',
  )
})

type Edge = readonly [from: number, event: number, to: number]

/**
 * A graph whose states are the numbers below `size`. The search begins at all of them, and the property holds in state
 * 0. Events 0 to 2 are due wherever they are possible. Event 3 is never due, like a loss.
 */
function graphSpace(size: number, edges: readonly Edge[]): Required<Pick<Space, 'due'>> & Space {
  const from = (state: Int32Array) => edges.filter(([source]) => source === state[0])
  return {
    properties: [{ kind: 'eventually', name: 'zero' }],
    width: 1,
    starts: (visit) => Array.from({ length: size }, (_, state) => visit(Int32Array.of(state))),
    successors: (state, visit) => from(state).forEach(([, event, to]) => visit(Int32Array.of(to), event)),
    due: (state) => from(state).flatMap(([, event]) => (event < 3 ? [event] : [])),
    // Returns a bit mask of the properties that hold, out of those that are asked for.
    judge: (state, asked) => (state[0] === 0 ? asked : 0),
    eventText: String,
    finding: () => '',
    stateText: (state) => String(state[0]),
    leftOut: () => [],
    statistics: () => ({}),
  }
}

/**
 * Whether a run that forever visits these states and takes these events is fair: no event stays due without happening.
 */
function isFair(space: Required<Pick<Space, 'due'>>, visited: readonly number[], taken: readonly number[]): boolean {
  const isAlwaysDue = (event: number): boolean =>
    visited.every((state) => space.due(Int32Array.of(state)).includes(event))
  return [0, 1, 2].every((event) => taken.includes(event) || !isAlwaysDue(event))
}

/** Whether each state of a set can reach all others by these edges. */
function isStronglyConnected(set: readonly number[], edges: readonly Edge[]): boolean {
  return set.every((start) => {
    const reached = new Set([start])
    for (const state of reached) {
      for (const [from, , to] of edges) if (from === state) reached.add(to)
    }
    return reached.size === set.length
  })
}

test('on random graphs, the search agrees with a check of every set of states, and its loops are fair', () => {
  const stream = seeded(1)
  // The states in which the property does not hold, and their subsets that are not empty. Each of the masks 1 to 31
  // selects a subset, with one bit for each state.
  const states = [1, 2, 3, 4, 5]
  const masks = Array.from({ length: 31 }, (_, i) => i + 1)
  const sets = masks.map((mask) => states.filter((state) => mask & (1 << (state - 1))))
  let violated = 0

  for (let graph = 0; graph < 300; graph++) {
    // Each state has a due edge to a lower one, so state 0 can always be reached. Five more edges are arbitrary.
    const edges = [
      ...states.map((state): Edge => [state, choose(stream, 2), choose(stream, state)]),
      ...Array.from({ length: 5 }, (): Edge => [choose(stream, 6), choose(stream, 4), choose(stream, 6)]),
    ]
    const space = graphSpace(6, edges)
    const hasFairLoop = sets.some((set) => {
      const inside = edges.filter(([from, , to]) => set.includes(from) && set.includes(to))
      const events = inside.map(([, event]) => event)
      return isStronglyConnected(set, inside) && isFair(space, set, events)
    })

    const [finding] = search(space).findings

    expect(finding !== undefined).toBe(hasFairLoop)
    if (finding === undefined) continue

    violated++
    expectReplay(space, finding)
    const visited = [finding.start, ...finding.path].map(({ state }) => Number(state))
    const taken = finding.path.map(({ event }) => Number(event))
    expect(visited).not.toContain(0)
    expect(isFair(space, visited, taken)).toBe(true)
  }

  // Both outcomes must be common.
  expect(violated).toBeGreaterThan(50)
  expect(violated).toBeLessThan(250)
})
