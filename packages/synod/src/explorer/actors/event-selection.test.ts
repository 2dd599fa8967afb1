import { expect, test } from 'vitest'
import { describeStep } from './event-selection.ts'

// The model checker describes each event by a text, such as "a crashes". Its option `before` lists the steps with which
// every run begins. A step selects events by a list of strings, all of which must occur in the event's text.

test('a repeated step is described by the words that select its events', () => {
  // A step with `each` is repeated while any event matches. This one loses every message, except those from a to b.
  const step = { each: [' is lost'], except: [['b receives ', 'from a']] }

  expect(describeStep(step)).toBe('every event that matches "is lost", except "b receives … from a"')
})
