import { expect, test } from 'vitest'
import { RepeatableStep } from './repeatable-step.ts'

test('a repeated step draws the same random numbers, also if they fill several blocks', () => {
  const runs: number[][] = []
  const step = new RepeatableStep({ now: 0, random: Math.random }, ({ random }) => {
    runs.push(Array.from({ length: 20_000 }, random))
  })

  step.run(Math.random)
  step.repeat()

  expect(runs[1]).toEqual(runs[0])
  expect(step.bytes).toBe(8 * 20_000)
})
