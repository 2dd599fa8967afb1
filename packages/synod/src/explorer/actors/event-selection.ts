// The model checker describes each event by a text, such as "a crashes". Two of its options select events by parts of
// that text: `before` lists the steps with which every run begins, and `bounds.excluded` lists events that never
// happen.

import { present } from '../../core/index.ts'
import type { Space } from '../space.ts'
import type { RepeatedEvents } from './system.ts'

/** Selects the events whose text contains all of these strings. Spaces at the ends of a string must match too. */
type Words = readonly string[]

/** A step of `before`. A list of words takes one matching event. `RepeatedEvents` takes them until none is left. */
type Step = Words | RepeatedEvents

/** The part of a state space that lists the possible events of a state, and describes them. */
type Events = Pick<Space, 'successors' | 'eventText'>

/** A repeated step that takes this many events would probably never end, like one that matches a heartbeat timer. */
const repeatsMax = 10_000

function matches(text: string, words: Words): boolean {
  return words.every((word) => text.includes(word))
}

/** Describes a step for reports and error messages. */
export function describeStep(step: Step): string {
  if (!('each' in step)) return step.map((word) => word.trim()).join(' … ')

  const exceptions = (step.except ?? []).map((words) => `, except "${describeStep(words)}"`)
  return `every event that matches "${describeStep(step.each)}"${exceptions.join('')}`
}

/** Returns the state after the steps of `System.before`. */
export function followSteps(start: Int32Array, steps: readonly Step[], events: Events): Int32Array {
  let state = start
  for (const step of steps) state = 'each' in step ? afterAll(state, step, events) : afterOne(state, step, events)
  return state
}

/** Takes the first event that matches the words. Throws if there is none. */
function afterOne(state: Int32Array, words: Words, events: Events): Int32Array {
  const next = firstSuccessor(state, events, (text) => matches(text, words))
  return present(next, `\`before\`: no possible event matches ${describeStep(words)}`)
}

/** Takes matching events for as long as one is possible. */
function afterAll(start: Int32Array, step: RepeatedEvents, events: Events): Int32Array {
  const { each, except = [] } = step
  const isSelected = (text: string): boolean => matches(text, each) && !except.some((words) => matches(text, words))

  let state = start
  for (let taken = 0; taken < repeatsMax; taken++) {
    const next = firstSuccessor(state, events, isSelected)
    if (next === undefined) return state
    state = next
  }
  throw new RangeError(`\`before\`: the step for ${describeStep(step)} has not ended after ${repeatsMax} events`)
}

/** Returns the state after the first possible event whose text is selected, or undefined if there is none. */
function firstSuccessor(
  state: Int32Array,
  events: Events,
  isSelected: (text: string) => boolean,
): Int32Array | undefined {
  let found: Int32Array | undefined
  events.successors(state, (next, event) => {
    // The space reuses the array `next`, so it has to be copied.
    if (found === undefined && isSelected(events.eventText(event))) found = next.slice()
  })
  return found
}

/** The events that `Bounds.excluded` selects. Each event's text is compared only once. */
export class ExcludedEvents {
  private readonly patterns: readonly Words[]
  private readonly eventText: (event: number) => string
  /** Caches the result of `has`, by event ID. */
  private readonly known: boolean[] = []

  constructor(patterns: readonly Words[], eventText: (event: number) => string) {
    this.patterns = patterns
    this.eventText = eventText
  }

  has(event: number): boolean {
    return (this.known[event] ??= this.isSelected(event))
  }

  private isSelected(event: number): boolean {
    const text = this.eventText(event)
    return this.patterns.some((words) => matches(text, words))
  }
}
