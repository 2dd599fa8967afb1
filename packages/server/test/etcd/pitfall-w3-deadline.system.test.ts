import { expect, onTestFinished, test } from 'vitest'
import { connect, GrpcError } from 'synod/internal/grpc'
import { grpcCodes } from '../fixtures/grpc-codes.ts'
import { encode } from '../fixtures/reference.ts'
import { startedNode } from '../fixtures/started-node.ts'

// Goal: when a deadline passes, the `synod-outcome` trailer says whether the request may have been applied: "unknown"
// for a write, and "rejected" for a read. Method: a replica that never responds. The deadline is sent as plain metadata
// (`50m` is 50 milliseconds), so that the server ends the call and not the client.

// `encode` takes a request in its JSON form, in which a key is Base64.
test.each([
  { path: '/etcdserverpb.KV/Put', message: encode('PutRequest', { key: btoa('a') }), outcome: 'unknown' },
  { path: '/etcdserverpb.KV/Range', message: encode('RangeRequest', { key: btoa('a') }), outcome: 'rejected' },
])('pitfall W3: when the deadline of $path has passed its outcome is $outcome', async ({ path, message, outcome }) => {
  const node = await startedNode()
  // The replica drops every write and read.
  Object.assign(node.replica, { submit: () => {}, read: () => {} })
  const channel = connect('127.0.0.1', node.port)
  onTestFinished(() => channel.close())

  const error = await channel
    .unary(path, message, { metadata: { 'grpc-timeout': '50m' } })
    .catch((failure: unknown) => failure)

  expect(error).toBeInstanceOf(GrpcError)
  expect(error).toMatchObject({ code: grpcCodes.deadlineExceeded })
  expect((error as GrpcError).trailers.get('synod-outcome')).toBe(outcome)
})
