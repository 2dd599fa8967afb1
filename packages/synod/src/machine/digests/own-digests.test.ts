import { expect, test, vi } from 'vitest'
import { standaloneMachine } from '../../../test/fixtures/replicate/standalone-machine.ts'

test('a digest that takes several steps is completed', () => {
  const { state, digests } = standaloneMachine({ initial: () => 0, apply: () => 0 })
  // The storage returns its checksum only at the second step.
  const steps = [undefined, { sum: 7, length: 1 }]
  vi.spyOn(state.storage, 'digest').mockReturnValue({ step: () => steps.shift() })

  digests.begin(5)

  expect(digests.step()).toBeUndefined()
  expect(digests.step()).toMatchObject({ index: 5, sum: 7 })
  expect(digests.isComputing).toBe(false)
})
