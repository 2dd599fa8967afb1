import { expect, test } from 'vitest'
import { firstDifference, Trace, type TraceStep } from './index.ts'
import { traced } from './trace.ts'

// Goal: the first difference between two runs is found, whatever its kind. Method: hand-built traces.

const nodes = ['a', 'b']

interface TracedEvent {
  readonly kind: number
  readonly at: number
  readonly node: string
  /** A number that stands for the event's contents, such as a message's checksum. */
  readonly detail: number
}

/** Records the events in a trace, and returns its steps. */
function steps(...events: TracedEvent[]): readonly TraceStep[] {
  const keepSteps = true
  const trace = new Trace(keepSteps)
  for (const { kind, at, node, detail } of events) trace.event(kind, at, nodes.indexOf(node), detail)
  return trace.steps ?? []
}

const start = { kind: traced.start, at: 0, node: 'a', detail: 1 }
const message = { kind: traced.frame, at: 2.5, node: 'b', detail: 77 }
const end = { kind: traced.end, at: 3, node: 'b', detail: 2 }

test('equal traces have no difference', () => {
  expect(firstDifference(steps(start, message), steps(start, message), nodes)).toBe(undefined)
})

test.each([
  { title: 'kind', change: { kind: traced.alarm }, text: 'a timer fires at b at 2.5 ms' },
  { title: 'time', change: { at: 2.6 }, text: 'a message arrives at b at 2.6 ms' },
  { title: 'node', change: { node: 'a' }, text: 'a message arrives at a at 2.5 ms' },
  { title: 'contents', change: { detail: 78 }, text: 'a message arrives at b at 2.5 ms, with different contents' },
])("a difference in an event's $title is described", ({ change, text }) => {
  const first = steps(start, message, end)
  const second = steps(start, { ...message, ...change }, end)

  expect(firstDifference(first, second, nodes)).toBe(
    `event 2 differs: in the first run a message arrives at b at 2.5 ms, in the second ${text}`,
  )
})

test('a shorter run differs where it ends', () => {
  const first = steps(start)
  const second = steps(start, { kind: traced.answer, at: 4, node: 'b', detail: 0 })

  expect(firstDifference(first, second, nodes)).toBe(
    'event 2 differs: in the first run nothing more happens, in the second a client gets a response from b at 4 ms',
  )
})
