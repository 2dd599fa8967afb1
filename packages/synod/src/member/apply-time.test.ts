import { expect, test } from 'vitest'
import { ApplyTime, sliceMs } from './apply-time.ts'

test('a time slice can end in the middle of an entry', () => {
  let now = 100
  const time = new ApplyTime({ now: () => now })
  time.start()

  now += sliceMs - 1
  expect(time.isSliceOver).toBe(false)

  now++
  expect(time.isSliceOver).toBe(true)
})
