import { expect, test } from 'vitest'
import { Budget } from './budget.ts'
import { MessageMemory } from './message-memory.ts'

test('a message takes only what it has made, and in the end only its response', () => {
  const budget = new Budget(2 ** 20)
  const memory = new MessageMemory(budget, 1000, 0)

  memory.tryAdmit(false)
  const forRequest = budget.used
  memory.growForRows({ bytes: 500, blobs: 0 }, false)
  const withRows = budget.used
  memory.end(100)

  expect([forRequest, withRows, budget.used]).toEqual([1000, 3000, 200])
})

test('rows that arrive after the end of their message take nothing from the budget', () => {
  const budget = new Budget(2 ** 20)
  const memory = new MessageMemory(budget, 1000, 0)

  memory.end(0)
  memory.growForRows({ bytes: 500, blobs: 0 }, false)

  expect(budget.used).toBe(0)
})
