import { expect, test } from 'vitest'
import { ConnectionWarnings } from './connection-warnings.ts'

test('each warning is logged once per period, at most ten in total, and the rest are counted', () => {
  const lines: string[] = []
  const nothing = (): void => {}
  const log = { debug: nothing, info: nothing, warn: (line: string) => void lines.push(line), error: nothing }
  const warnings = new ConnectionWarnings(log)

  for (let i = 0; i < 5; i++) warnings.warn('refused', { from: 'b' })
  warnings.warn('refused', { from: 'c' })
  expect(lines).toEqual(['refused', 'refused'])

  for (let i = 0; i < 100; i++) warnings.warn(`garbage ${i}`, { from: undefined })
  expect(lines.length).toBe(10)

  warnings.beginPeriod()
  // Four repetitions and 92 warnings beyond the limit were suppressed.
  expect(lines[10]).toBe('suppressed 96 more warnings about connections to the peer address')

  warnings.warn('refused', { from: 'b' })
  expect(lines.length).toBe(12)

  // A period without suppressed warnings adds no line.
  warnings.beginPeriod()
  expect(lines.length).toBe(12)
})
