import { expect, test } from 'vitest'
import { firstDifference, Trace, type TraceStep } from './index.ts'
import { traced } from './trace.ts'

// Goal: the first difference between two runs is found, whatever its kind. Method: hand-built traces.

const nodes = ['a', 'b']

/**
 * Builds a trace from events, each written as `[kind, time, node, detail]`. `node` is an index in `nodes`, and `detail`
 * is a number that stands for the event's contents, such as a message's checksum.
 */
function steps(...events: Parameters<Trace['event']>[]): readonly TraceStep[] {
  const keepSteps = true
  const trace = new Trace(keepSteps)
  for (const event of events) trace.event(...event)
  return trace.steps ?? []
}

test('equal traces have no difference', () => {
  const run = () => steps([traced.start, 0, 0, 1], [traced.frame, 2.5, 1, 77])

  expect(firstDifference(run(), run(), nodes)).toBe(undefined)
})

test.each([
  ['another kind', [traced.alarm, 2.5, 1, 77], 'in the second a timer fires at b at 2.5 ms'],
  ['another time', [traced.frame, 2.6, 1, 77], 'in the second a message arrives at b at 2.6 ms'],
  ['another node', [traced.frame, 2.5, 0, 77], 'in the second a message arrives at a at 2.5 ms'],
  [
    'other contents',
    [traced.frame, 2.5, 1, 78],
    'in the second a message arrives at b at 2.5 ms, with different contents',
  ],
] as const)('%s is named', (_, other, expected) => {
  const first = steps([traced.start, 0, 0, 1], [traced.frame, 2.5, 1, 77], [traced.end, 3, 1, 2])
  const second = steps([traced.start, 0, 0, 1], [...other], [traced.end, 3, 1, 2])

  expect(firstDifference(first, second, nodes)).toBe(
    `event 2 differs: in the first run a message arrives at b at 2.5 ms, ${expected}`,
  )
})

test('a shorter run differs where it ends', () => {
  const first = steps([traced.start, 0, 0, 1])
  const second = steps([traced.start, 0, 0, 1], [traced.answer, 4, 1, 0])

  expect(firstDifference(first, second, nodes)).toBe(
    'event 2 differs: in the first run nothing more happens, in the second a client gets a response from b at 4 ms',
  )
})
