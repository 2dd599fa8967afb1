import { expect, test, vi } from 'vitest'
import { standaloneMachine } from '../../../test/fixtures/replicate/standalone-machine.ts'

// A digest is a checksum of the state after a log entry. It is computed in steps, while commands continue.

test('a digest that takes several steps is completed', () => {
  const { state, digests } = standaloneMachine({ initial: () => 0, apply: () => 0 })
  // The storage returns its checksum only at the second step.
  const steps = [undefined, { sum: 7, length: 1 }]
  vi.spyOn(state.storage, 'digest').mockReturnValue({ step: () => steps.shift() })

  const entryIndex = 5
  digests.begin(entryIndex)

  expect(digests.step()).toBeUndefined()
  expect(digests.step()).toMatchObject({ index: entryIndex, sum: 7 })
  expect(digests.isComputing).toBe(false)
})
