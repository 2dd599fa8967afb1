import { expect, test } from 'vitest'
import { size } from './format.ts'

test('sizes are shown in binary units', () => {
  expect(size(1)).toBe('1 byte')
  expect(size(1023)).toBe('1,023 bytes')
  expect(size(1024)).toBe('1 KiB')
  expect(size(1.5 * 2 ** 30)).toBe('1.5 GiB')
})
