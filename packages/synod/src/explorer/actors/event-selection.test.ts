import { expect, test } from 'vitest'
import { describeStep } from './event-selection.ts'

test('a repeated step is described by the words that select its events', () => {
  const step = { each: [' is lost'], except: [['b receives ', 'from a']] }

  expect(describeStep(step)).toBe('every event that matches "is lost", except "b receives … from a"')
})
