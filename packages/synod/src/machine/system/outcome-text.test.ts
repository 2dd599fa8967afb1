import { expect, test } from 'vitest'
import type { Outcome } from '../values/outcome.ts'
import { outcomeText, parseOutcome } from './outcome-text.ts'

// A command's outcome is stored after the command was applied. Storing must therefore not throw, whatever the user's
// code has returned or thrown.

test('a result whose getter throws is stored as forgotten', () => {
  const answer = {
    get field(): never {
      throw new Error('the getter fails')
    },
  }

  const text = outcomeText({ type: 'answer', answer })

  expect(parseOutcome(text).type).toBe('forgotten')
})

test('an error without a message is stored as thrown', () => {
  const text = outcomeText({ type: 'thrown', name: 'Error' } as Outcome)

  expect(parseOutcome(text).type).toBe('thrown')
})
