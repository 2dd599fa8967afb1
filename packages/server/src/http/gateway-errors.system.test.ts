import { request } from 'node:http'
import { setImmediate as nextTick } from 'node:timers/promises'
import { describe, expect, test } from 'vitest'
import { Rejected, Unknown } from 'synod/internal/core'
import { noLeader } from '../../test/fixtures/one-node.ts'
import { startedNode } from '../../test/fixtures/started-node.ts'
import { askHttp } from '../../test/fixtures/ask-http.ts'
import { grpcCodes } from '../../test/fixtures/grpc-codes.ts'
import { putBody } from '../../test/fixtures/http/gateway-requests.ts'
import { statusOf } from './status.ts'

// The gateway, which is etcd's JSON API over HTTP, reports failures as etcd does, and no request crashes the member.
//
// `startedNode` gives a server with a fake replica in place of a cluster. If `replica.failure` is set, every operation
// fails with that error. `node.complaints` lists the warnings and errors that the server has logged.

describe('error responses', () => {
  test('pitfall W3: a write with an unknown outcome is reported as such', async () => {
    const node = await startedNode()

    node.replica.failure = new Unknown('no answer in time', { code: 'timeout' })
    const unknown = await askHttp(node.port, 'POST', '/v3/kv/put', putBody)
    expect(unknown).toMatchObject({ status: 503, headers: { 'synod-outcome': 'unknown' } })
    expect(JSON.parse(unknown.text)).toEqual({ code: grpcCodes.unavailable, message: 'etcdserver: request timed out' })

    node.replica.failure = new Rejected('too many', { code: 'overloaded' })
    const rejected = await askHttp(node.port, 'POST', '/v3/kv/put', putBody)
    expect(rejected).toMatchObject({ status: 429, headers: { 'synod-outcome': 'rejected' } })
  })

  test('every gRPC code maps to the same HTTP status as in etcd', () => {
    const mappings = [
      { name: 'OK', code: 0, status: 200 },
      { name: 'CANCELLED', code: 1, status: 499 },
      { name: 'UNKNOWN', code: 2, status: 500 },
      { name: 'INVALID_ARGUMENT', code: 3, status: 400 },
      { name: 'DEADLINE_EXCEEDED', code: 4, status: 504 },
      { name: 'NOT_FOUND', code: 5, status: 404 },
      { name: 'ALREADY_EXISTS', code: 6, status: 409 },
      { name: 'PERMISSION_DENIED', code: 7, status: 403 },
      { name: 'RESOURCE_EXHAUSTED', code: 8, status: 429 },
      { name: 'FAILED_PRECONDITION', code: 9, status: 400 },
      { name: 'ABORTED', code: 10, status: 409 },
      { name: 'OUT_OF_RANGE', code: 11, status: 400 },
      { name: 'UNIMPLEMENTED', code: 12, status: 501 },
      { name: 'INTERNAL', code: 13, status: 500 },
      { name: 'UNAVAILABLE', code: 14, status: 503 },
      { name: 'DATA_LOSS', code: 15, status: 500 },
      { name: 'UNAUTHENTICATED', code: 16, status: 401 },
      { name: 'a code that gRPC does not define', code: 17, status: 500 },
    ]

    for (const { name, code, status } of mappings) expect(statusOf(code), name).toBe(status)
  })

  test('a failing handler produces an error response and a log line', async () => {
    const node = await startedNode()
    Object.defineProperty(node.replica, 'submit', {
      value: () => {
        throw new Error('on purpose')
      },
    })

    const { status, text, headers } = await askHttp(node.port, 'POST', '/v3/kv/put', putBody)

    expect({ status, text }).toEqual({ status: 500, text: '{"code":13,"message":"internal error"}' })
    expect(headers['synod-outcome']).toBe('unknown')
    expect(node.complaints.splice(0)).toEqual([expect.stringContaining('a handler failed')])
  })

  test('random bytes and JSON of the wrong shape crash nothing', async () => {
    const node = await startedNode()
    const bodies = [
      '\0\xff\xfe',
      '[[[[',
      '{"compare":[null,1,"x"]}',
      '{"success":[{"request_put":7}]}',
      '"'.repeat(5000),
    ]

    for (const path of ['kv/range', 'kv/put', 'kv/txn', 'lease/grant', 'cluster/member/add', 'maintenance/hashkv']) {
      for (const body of bodies)
        expect((await askHttp(node.port, 'POST', `/v3/${path}`, body)).status).toBeLessThan(500)
    }

    expect((await askHttp(node.port, 'POST', '/v3/kv/put', putBody)).status).toBe(200)
    expect(node.complaints).toEqual([])
  })
})

test('a gateway call that its client abandons is counted as cancelled, and not again when it fails', async () => {
  const node = await startedNode()
  node.replica.failure = noLeader

  const putRequest = request({ port: node.port, method: 'POST', path: '/v3/kv/put' }).on('error', () => undefined)
  // Hold the put back until its client has disconnected.
  const submit = node.replica.submit.bind(node.replica)
  const submitted = Promise.withResolvers<Parameters<typeof submit>>()
  node.replica.submit = (...args) => submitted.resolve(args)

  putRequest.end(putBody)
  const held = await submitted.promise
  putRequest.destroy()
  // `called` has the counters of each method that was called, and `handled` is indexed by gRPC's status code.
  const cancelled = 1
  await expect.poll(() => node.web.gateway.called[0]?.handled[cancelled]).toBe(1)

  // The put goes on, and fails in the next tick for lack of a leader, when its client is already gone.
  submit(...held)
  await nextTick()

  expect(node.web.gateway.called).toMatchObject([{ path: '/etcdserverpb.KV/Put', started: 1 }])
  const endedCalls = node.web.gateway.called[0]?.handled.reduce((sum, count) => sum + count)
  expect(endedCalls).toBe(1)
})
