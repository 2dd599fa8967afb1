import { expect, test, vi } from 'vitest'
import { StepQueue } from '../step-queue.ts'
import { Census } from './census.ts'

// A `Census` runs an expensive count, such as that of the stored keys, on behalf of all its callers. It then rests, so
// that counting takes at most 1 % of the time.

test('a count is shared, and is repeated only after a hundred times its duration', async ({ onTestFinished }) => {
  let now = 0
  const clock = vi.spyOn(performance, 'now').mockImplementation(() => now)
  onTestFinished(() => clock.mockRestore())

  // This count takes 10 ms, and returns how often it has run.
  let runs = 0
  const census = new Census(new StepQueue(), function* count() {
    runs++
    yield
    now += 10
    return runs
  })

  // Two callers ask at this time. Returns how often the count has run.
  const askAt = async (time: number): Promise<number | undefined> => {
    now = time
    census.refresh()
    census.refresh()
    await vi.waitUntil(() => !census.isCounting, { interval: 1, timeout: 30_000 })
    return census.latest
  }

  // The first count takes 10 ms, so the next may begin 1,000 ms after its end.
  expect(await askAt(0)).toBe(1)
  expect(await askAt(1009)).toBe(1)
  expect(await askAt(1010)).toBe(2)

  // After `stop`, no count begins, however much later.
  census.stop()
  expect(await askAt(1e9)).toBe(2)
})
