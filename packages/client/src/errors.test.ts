import * as library from 'synod'
import { expect, test } from 'vitest'
import { grpcCodes } from '../../server/test/fixtures/grpc-codes.ts'
import { connect, Rejected, Unknown } from './api/index.ts'

// The client and the library share the classes `Rejected` (a call had no effect) and `Unknown` (it may have had one).
// Their constructors accept both the library's arguments, with a `detail`, and the client's.

const { failedPrecondition, permissionDenied } = grpcCodes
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

  const withDetail = new Rejected('no', detail, cause)
  expect(withDetail).toMatchObject({ name: 'Rejected', message: 'no', detail, code: failedPrecondition, cause })

  const withCode = new Rejected('no', permissionDenied, { cause })
  expect(withCode).toMatchObject({ detail: { code: 'rpc' }, code: permissionDenied, cause })
  expect(new Rejected('no', permissionDenied)).not.toHaveProperty('cause')
})

test('Unknown takes a detail or the arguments of Error', () => {
  const detail = { code: 'timeout' } as const

  expect(new Unknown('maybe', detail, cause)).toMatchObject({ name: 'Unknown', message: 'maybe', detail, cause })
  expect(new Unknown('maybe', { cause })).toMatchObject({ detail: { code: 'rpc' }, cause })
  expect(new Unknown().message).toBe('')
})
