import { expect, test } from 'vitest'
import { ConnectionWarnings } from './connection-warnings.ts'

// Anybody who can reach the peer address can cause warnings, so `ConnectionWarnings` limits them per period of time.

const linesPerPeriodMax = 10

test('each warning is logged once per period, at most ten in total, and the rest are counted', () => {
  const lines: string[] = []
  const takeLines = (): string[] => lines.splice(0)
  const nothing = (): void => {}
  const log = { debug: nothing, info: nothing, warn: (line: string) => void lines.push(line), error: nothing }
  const warnings = new ConnectionWarnings(log)

  // The same text is logged once for each peer.
  for (let i = 0; i < 5; i++) warnings.warn('refused', { from: 'b' })
  warnings.warn('refused', { from: 'c' })
  expect(lines).toEqual(['refused', 'refused'])

  for (let i = 0; i < 100; i++) warnings.warn(`garbage ${i}`, { from: undefined })
  expect(takeLines()).toHaveLength(linesPerPeriodMax)

  warnings.beginPeriod()
  // Four repetitions and 92 warnings beyond the limit were suppressed.
  expect(takeLines()).toEqual(['suppressed 96 more warnings about connections to the peer address'])

  warnings.warn('refused', { from: 'b' })
  expect(takeLines()).toEqual(['refused'])

  // A period without suppressed warnings adds no line.
  warnings.beginPeriod()
  expect(takeLines()).toEqual([])
})
