import { expect, test } from 'vitest'
import { Budget } from './budget.ts'
import { limitsFor } from './limits.ts'
import { MessageMemory } from './message-memory.ts'

test('rows that arrive after the end of their message take nothing from the budget', () => {
  const limits = limitsFor(2 ** 30)
  const budget = new Budget(limits.budgetBytes)
  const memory = new MessageMemory({ budget, limits })
  memory.growForRows({ bytes: 2 ** 20, blobs: 0 }, false)
  const usedByMessage = budget.used

  memory.release()
  memory.growForRows({ bytes: 2 ** 21, blobs: 0 }, false)

  expect(usedByMessage).toBeGreaterThan(0)
  expect(budget.used).toBe(0)
})
