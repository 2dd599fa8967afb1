import { expect, test, vi } from 'vitest'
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

test('rows of a statement that was given up take nothing while a later one waits for room', async () => {
  const limits = limitsFor(2 ** 30)
  const budget = new Budget(limits.budgetBytes)
  const memory = new MessageMemory({ budget, limits })
  const uncharge = budget.charge(budget.size * 0.75)
  const produceLargeResult = async (): Promise<void> => memory.growForRows({ bytes: budget.size, blobs: 0 }, false)
  const findsRoom = (): Promise<boolean> =>
    produceLargeResult().then(
      () => true,
      () => false,
    )
  const running = memory.withRoom(1, findsRoom, (hasRoom) => !hasRoom)
  await vi.waitUntil(() => budget.waiting === 1, { interval: 1 })

  // They may overdraw the budget, because their client has the write lock by now.
  memory.growForRows({ bytes: 2 ** 20, blobs: 0 }, true)
  uncharge()
  await running
  memory.release()

  expect(budget.used).toBe(0)
})
