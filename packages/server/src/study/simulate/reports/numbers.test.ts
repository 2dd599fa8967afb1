import { grouped } from 'synod/internal/simulator'
import { describe, expect, test } from 'vitest'
import { median, rough } from './numbers.ts'

// How the reports of `synod simulate` format and summarize numbers.

describe('numbers', () => {
  test('are grouped by thousands, before the point only', () => {
    const decimals = 3

    expect(grouped(999)).toBe('999')
    expect(grouped(1200)).toBe('1,200')
    expect(grouped(1_234_567.8912, decimals)).toBe('1,234,567.891')
  })

  test('are rounded to two significant digits', () => {
    expect(rough(0)).toBe('0')
    expect(rough(0.0456)).toBe('0.046')
    expect(rough(0.456)).toBe('0.46')
    expect(rough(4.56)).toBe('4.6')
    expect(rough(45.6)).toBe('46')
    // The digits before the point are all kept.
    expect(rough(4567)).toBe('4,567')
  })

  test('have a median', () => {
    expect(median([])).toBeUndefined()
    expect(median([3])).toBe(3)
    expect(median([4, 1])).toBe(2.5)
    expect(median([9, 1, 2])).toBe(2)
  })
})
