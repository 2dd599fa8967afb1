import { expect, test } from 'vitest'
import { ProtoWriter } from 'synod/internal/wire'
import { askHttp } from '../../../test/fixtures/ask-http.ts'
import { grpcCodes } from '../../../test/fixtures/grpc-codes.ts'
import { allKeys, holdsNoRevision, startNodeWithManyKeys } from '../../../test/fixtures/kv/many-keys.ts'

// A response with many keys is encoded in parts, and may exceed the size limit in any of them. The client must then get
// the right error, and the response must release the old revisions that it has kept from being freed.

test.each([
  { what: 'in a later part', bytesMax: 60_000 },
  { what: 'in its first part', bytesMax: 20_000 },
])('a response that becomes too large $what is refused, and its revisions can be reclaimed', async ({ bytesMax }) => {
  const { etcd, store, client } = await startNodeWithManyKeys()
  // Lower the size limit of responses.
  Object.assign(etcd.responses, { out: new ProtoWriter(bytesMax) })

  const error = {
    code: grpcCodes.resourceExhausted,
    message: expect.stringContaining('trying to send message larger than max'),
  }
  expect(await client.call('KV/Range', allKeys)).toEqual({ error })
  expect(holdsNoRevision(store)).toBe(true)
})

test('a write whose response is too large is not reported as rejected', async () => {
  const { node, etcd, store } = await startNodeWithManyKeys()
  // Lower the limits on a response's bytes and key-value pairs, so that neither response below can be sent.
  Object.assign(etcd.responses, { out: new ProtoWriter(40_000), pairsMax: 10 })
  const success = [{ requestPut: { key: btoa('a') } }, { requestRange: { ...allKeys, sortOrder: 'DESCEND' } }]

  for (const { path, request } of [
    { path: 'txn', request: { success } },
    { path: 'deleterange', request: { ...allKeys, prevKv: true } },
  ]) {
    const response = await askHttp(node.port, 'POST', `/v3/kv/${path}`, JSON.stringify(request))
    expect(JSON.parse(response.text).code).toBe(grpcCodes.internal)
    expect(response.headers['synod-outcome']).toBe('unknown')
  }

  // The deletion has been applied all the same, so no key is left.
  expect(store.tree.count).toBe(0)
  expect(holdsNoRevision(store)).toBe(true)
})
