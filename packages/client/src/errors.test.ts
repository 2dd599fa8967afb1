import * as library from 'synod'
import { expect, test } from 'vitest'
import { connect, Rejected, Unknown } from './api/index.ts'

const cause = new Error('the cause')

test("the client throws the library's error classes", async () => {
  expect(Rejected).toBe(library.Rejected)
  expect(Unknown).toBe(library.Unknown)

  const client = connect('localhost:2379')
  client.close()

  await expect(client.get('key')).rejects.toBeInstanceOf(library.Rejected)
})

test('Rejected takes a detail or a gRPC status code', () => {
  const detail = { code: 'no-leader' } as const

  expect(new Rejected('no', detail, cause)).toMatchObject({ name: 'Rejected', message: 'no', detail, code: 9, cause })
  expect(new Rejected('no', 7, { cause })).toMatchObject({ detail: { code: 'rpc' }, code: 7, cause })
  expect(new Rejected('no', 7)).not.toHaveProperty('cause')
})

test('Unknown takes a detail or the arguments of Error', () => {
  const detail = { code: 'timeout' } as const

  expect(new Unknown('maybe', detail, cause)).toMatchObject({ name: 'Unknown', message: 'maybe', detail, cause })
  expect(new Unknown('maybe', { cause })).toMatchObject({ detail: { code: 'rpc' }, cause })
  expect(new Unknown().message).toBe('')
})
