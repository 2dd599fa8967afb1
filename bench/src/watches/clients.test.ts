import { expect, test } from 'vitest'
import { MessageWriter } from '../protobuf.ts'
import { countFields } from './clients.ts'

// The field numbers of etcd's WatchResponse and of the messages inside it.
const field = { header: 1, watchId: 2, events: 11, headerRevision: 3, eventKv: 2, key: 1, value: 5 }

test('countFields counts the events in a response and skips other fields', () => {
  // The revision, the watch ID and the value's length each need a varint of more than one byte.
  const header = new MessageWriter().int(field.headerRevision, 1_000_000).done()
  const kv = new MessageWriter().bytes(field.key, 'k').bytes(field.value, 'v'.repeat(300)).done()
  const event = new MessageWriter().message(field.eventKv, kv).done()

  const response = new MessageWriter().message(field.header, header).int(field.watchId, 300)
  expect(countFields(response.done(), field.events)).toBe(0)

  response.message(field.events, event).message(field.events, event)
  expect(countFields(response.done(), field.events)).toBe(2)
})
