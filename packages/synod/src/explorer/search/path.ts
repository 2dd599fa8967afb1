import { assert, present } from '../../core/index.ts'
import type { Fingerprints } from '../fingerprints.ts'
import type { Property, Space } from '../space.ts'
import type { Numbers } from '../numbers.ts'

/** One transition of a path. */
export interface Step {
  /** Describes the event. */
  readonly event: string
  /** Distinguishes transitions with the same text, which occur when a handler makes random choices. */
  readonly alternative: number
  /** The resulting state as text. */
  readonly state: string
}

/** The initial state of a path. */
export interface Start {
  /** Its number among the space's initial states, from 0. */
  readonly number: number
  /** The state as text. */
  readonly state: string
}

/** A violated `always` or `eventually` property, or a satisfied `sometimes` property, with a path that shows it. */
export interface Finding {
  readonly property: string
  readonly kind: Property['kind']
  readonly text: string
  readonly start: Start
  readonly path: readonly Step[]
  /**
   * For an `eventually` property: the index in `path` of the first step of a loop that repeats forever. It equals the
   * path's length if the run ends in a deadlock instead.
   */
  readonly loopStart?: number
}

/** A run: each step is a transition from the state before. */
export interface Path {
  readonly start: Start
  readonly steps: readonly Step[]
  /** The last state. */
  readonly state: Int32Array
}

/**
 * Reconstructs the path to the state with this index. A search stores only each state's fingerprint and parent, so each
 * step's event is found by trying all successors. Symmetric states share one index, but the path keeps the node names
 * of its initial state.
 */
export function pathTo(space: Space, index: number, parents: Numbers, known: Fingerprints): Path {
  // An initial state has the parent -1.
  const indexes = [index]
  for (let at = parents.at(index); at >= 0; at = parents.at(at)) indexes.push(at)
  indexes.reverse()

  const { representative = (state) => state } = space
  const hasIndex = (state: Int32Array, wanted: number): boolean => known.find(representative(state)) === wanted
  const first = initials(space).findIndex((start) => hasIndex(start, indexes[0] ?? 0))

  const initial = startAt(space, first)
  let { state } = initial
  const steps: Step[] = []
  for (const wanted of indexes.slice(1)) {
    const step = stepTo(space, state, (next) => hasIndex(next, wanted))
    steps.push(step.described)
    state = step.next
  }
  return { start: initial.described, steps, state }
}

/** All initial states of a space. */
export function initials(space: Space): Int32Array[] {
  const all: Int32Array[] = []
  space.starts((state) => void all.push(state.slice()))
  return all
}

/** An initial state, as the beginning of a path. */
export function startAt(space: Space, number: number): { readonly described: Start; readonly state: Int32Array } {
  const state = present(initials(space)[number], 'a path begins at an initial state')
  return { described: { number, state: space.stateText(state) }, state }
}

/** Returns the first successor that `isWanted` accepts, with the step that describes it. There must be one. */
export function stepTo(
  space: Space,
  state: Int32Array,
  isWanted: (next: Int32Array, event: number) => boolean,
): { described: Step; next: Int32Array } {
  let found: { described: Step; next: Int32Array } | undefined
  const timesSeen: Record<string, number> = {}
  space.successors(widened(space, state), (next, event) => {
    if (found !== undefined) return
    const text = space.eventText(event)
    const alternative = timesSeen[text] ?? 0
    timesSeen[text] = alternative + 1
    if (!isWanted(next, event)) return
    found = { described: { event: text, alternative, state: space.stateText(next) }, next: next.slice() }
  })

  assert(found !== undefined, 'each step of a path is a transition')
  return found
}

/**
 * Replays a path from initial state number `start`, and returns the last state reached. The result's `at` is undefined
 * on success, the index of the first step that is no longer possible, or `'start'` if the initial state does not exist.
 * `passed` is called after each step.
 */
export function replay(
  space: Space,
  start: number,
  path: readonly Pick<Step, 'event' | 'alternative'>[],
  passed?: (state: Int32Array, event: number) => void,
):
  | { readonly state: Int32Array; readonly at: number | undefined }
  | { readonly state: undefined; readonly at: 'start' } {
  let state = initials(space)[start]
  if (state === undefined) return { state, at: 'start' }

  for (const [at, step] of path.entries()) {
    const found = findStep(space, state, step)
    if (found === undefined) return { state, at }
    state = found.next
    passed?.(state, found.event)
  }
  return { state, at: undefined }
}

/** Returns the successor that a recorded step names, or undefined if that step is not possible in this state. */
function findStep(
  space: Space,
  state: Int32Array,
  { event: text, alternative }: Pick<Step, 'event' | 'alternative'>,
): { readonly next: Int32Array; readonly event: number } | undefined {
  let found: { readonly next: Int32Array; readonly event: number } | undefined
  let count = 0
  space.successors(widened(space, state), (next, event) => {
    if (space.eventText(event) !== text) return
    if (count === alternative) found = { next: next.slice(), event }
    count++
  })
  return found
}

/** Pads a state with zeros, because later states of the same space may be longer. */
export function widened(space: Space, state: Int32Array): Int32Array {
  const wide = new Int32Array(Math.max(space.width, state.length))
  wide.set(state)
  return wide
}
