import { expect, test } from 'vitest'
import { MessageWriter } from '../protobuf.ts'
import { countFields } from './clients.ts'

test('countFields counts the events in a response and skips other fields', () => {
  const event = new MessageWriter()
    .message(2, new MessageWriter().bytes(1, 'k').bytes(5, 'v'.repeat(300)).done())
    .done()
  const response = new MessageWriter().message(1, new MessageWriter().int(3, 1_000_000).done()).int(2, 300)
  expect(countFields(response.done(), 11)).toBe(0)
  expect(countFields(response.message(11, event).message(11, event).done(), 11)).toBe(2)
})
