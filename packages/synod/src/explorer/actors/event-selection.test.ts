import { expect, test } from 'vitest'
import { describeStep } from './event-selection.ts'

test('a repeated step is described by the words that select its events', () => {
  // A step of the model checker's option `before`: lose every message, except those that b would receive from a.
  const step = { each: [' is lost'], except: [['b receives ', 'from a']] }

  expect(describeStep(step)).toBe('every event that matches "is lost", except "b receives … from a"')
})
