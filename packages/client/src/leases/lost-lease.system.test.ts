import { expect, test } from 'vitest'
import { grpcCodes } from '../../../server/test/fixtures/grpc-codes.ts'
import { connectForTest } from '../../test/fixtures/client/connect-for-test.ts'
import { leaseResponse, startScriptedServer } from '../../test/fixtures/client/scripted-server.ts'
import { LeaseLost } from '../api/index.ts'

// What the client does when a lease is lost before it could be used, against servers with scripted responses.

test('a lease is lost from the start if its response arrives after its TTL', async () => {
  // With a TTL of 0, every response is too late.
  const url = await startScriptedServer({
    'Lease/LeaseGrant': (call) => call.respond(leaseResponse({ id: 1, ttl: 0 })),
  })

  expect((await connectForTest(url).lease(1)).signal.reason).toBeInstanceOf(LeaseLost)
  await expect(connectForTest(url).lock('a', { ttl: 1 })).rejects.toThrow(LeaseLost)
})

test('a client whose lease expires while it waits for a lock keeps waiting, even while no member responds', async () => {
  const stop = new AbortController()
  let leases = 0
  const url = await startScriptedServer({
    // The lock call must keep asking for leases:
    //
    //     grant 1   succeeds, but the client then loses its place in the queue (see `KV/Txn`)
    //     grant 2   meets an outage, which a waiting client must outlast
    //     grant 3   goes like the first
    //     grant 4   aborts the call, which ends the test
    'Lease/LeaseGrant': (call) => {
      leases++
      if (leases === 4) stop.abort(new Error('enough'))
      if (leases === 2) call.fail(grpcCodes.unavailable, 'etcdserver: no leader')
      else call.respond(leaseResponse({ id: leases, ttl: 600 }))
    },
    // An empty response says that the transaction's condition did not hold. The client concludes that its key is gone,
    // and asks for a new lease.
    'KV/Txn': (call) => call.respond(new Uint8Array(0)),
    'Lease/LeaseRevoke': (call) => call.respond(new Uint8Array(0)),
  })

  await expect(connectForTest(url).lock('a', { signal: stop.signal })).rejects.toThrow('enough')
  expect(leases).toBe(4)
})
