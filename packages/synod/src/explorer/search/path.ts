// Reconstructs, describes and replays paths through a model checker's state space (`Space`).
//
// During a search, a state is an array of integers, and an event is an integer ID. Both are valid only within that
// search. A path must outlive the search, so it records the texts of its states and events instead.

import { assert, present } from '../../core/index.ts'
import type { Fingerprints } from '../fingerprints.ts'
import type { Property, Space } from '../space.ts'
import type { Numbers } from '../numbers.ts'

/** One transition of a path. */
export interface Step {
  /** The event as text, such as "a crashes". */
  readonly event: string
  /**
   * A handler that makes random choices has several transitions with the same text. This is the position of the step's
   * transition among those, from 0.
   */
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
 * Reconstructs the path to the state with this index. To save memory, a search stores no states or events. It has only
 * `known`, which finds a state's index by its fingerprint, and `parents`, the index of the state from which each was
 * first reached. So this function works in two passes. It follows the parents back to the start, which gives the
 * indexes along the path. It then goes forward, and looks among each state's successors for the one with the next
 * index.
 */
export function pathTo(space: Space, index: number, parents: Numbers, known: Fingerprints): Path {
  // An initial state has the parent -1.
  const indexes = [index]
  for (let parent = parents.at(index); parent >= 0; parent = parents.at(parent)) indexes.push(parent)
  indexes.reverse()

  // With symmetry reduction, states that differ only in node names count as one, and `known` holds just one of them,
  // their representative. It serves only for the lookup. The path continues with the real successor, so that a node
  // keeps its name from one step to the next.
  const { representative = (state) => state } = space
  const hasIndex = (state: Int32Array, wanted: number): boolean => known.find(representative(state)) === wanted
  const startNumber = initials(space).findIndex((start) => hasIndex(start, indexes[0] ?? 0))

  const initial = startAt(space, startNumber)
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
  isWanted: (next: Int32Array, eventId: number) => boolean,
): { described: Step; next: Int32Array } {
  let found: { described: Step; next: Int32Array } | undefined
  // How many transitions with each text have come so far.
  const timesSeen: Record<string, number> = {}
  space.successors(widened(space, state), (next, eventId) => {
    if (found !== undefined) return
    const text = space.eventText(eventId)
    const alternative = timesSeen[text] ?? 0
    timesSeen[text] = alternative + 1
    if (!isWanted(next, eventId)) return
    found = { described: { event: text, alternative, state: space.stateText(next) }, next: next.slice() }
  })

  assert(found !== undefined, 'each step of a path is a transition')
  return found
}

/**
 * Replays a path from initial state number `start`. `onStep` is called after each step. Returns the last `state` that
 * was reached, and in `at` the place where the replay failed:
 *
 * - undefined if all steps were taken.
 * - The index of the first step that is not possible.
 * - `'start'` if that initial state does not exist.
 */
export function replay(
  space: Space,
  start: number,
  path: readonly Pick<Step, 'event' | 'alternative'>[],
  onStep?: (state: Int32Array, eventId: number) => void,
):
  | { readonly state: Int32Array; readonly at: number | undefined }
  | { readonly state: undefined; readonly at: 'start' } {
  let state = initials(space)[start]
  if (state === undefined) return { state, at: 'start' }

  for (const [stepIndex, step] of path.entries()) {
    const found = findStep(space, state, step)
    if (found === undefined) return { state, at: stepIndex }
    state = found.next
    onStep?.(state, found.eventId)
  }
  return { state, at: undefined }
}

/** Returns the successor that a recorded step names, or undefined if that step is not possible in this state. */
function findStep(
  space: Space,
  state: Int32Array,
  { event: text, alternative }: Pick<Step, 'event' | 'alternative'>,
): { readonly next: Int32Array; readonly eventId: number } | undefined {
  let found: { readonly next: Int32Array; readonly eventId: number } | undefined
  let timesSeen = 0
  space.successors(widened(space, state), (next, eventId) => {
    if (space.eventText(eventId) !== text) return
    if (timesSeen === alternative) found = { next: next.slice(), eventId }
    timesSeen++
  })
  return found
}

/** Pads a state with zeros to the space's current width, which grows as the search discovers more messages. */
export function widened(space: Space, state: Int32Array): Int32Array {
  const wide = new Int32Array(Math.max(space.width, state.length))
  wide.set(state)
  return wide
}
