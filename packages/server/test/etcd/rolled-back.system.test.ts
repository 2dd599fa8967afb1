import { afterEach, beforeEach, expect, test, vi } from 'vitest'
import { faultModels } from 'synod/internal/assembly/names'
import { Unknown } from 'synod/internal/core'
import { putOf } from 'synod/internal/store'
import { EtcdClient } from '../fixtures/etcd-client.ts'
import { grpcCodes } from '../fixtures/grpc-codes.ts'
import { OneNode } from '../fixtures/one-node.ts'

// Goal: a member whose store was discarded by a repair makes no decision from its partly replayed state. Method: a PBFT
// member under repair, whose reads fail, with an old state that exceeds the quota.

let node: OneNode
let client: EtcdClient
beforeEach(async () => {
  node = await new OneNode({ quotaBackendBytes: 100_000 }).start()
  client = new EtcdClient(node.port)

  // The tests run the space check by hand. With a heap limit of one byte, it always finds a shortage.
  node.etcd.space.stop()
  Object.assign(node.config, { storeHeapBytes: 1 })

  Object.assign(node.etcd.member, { faultModel: faultModels.pbft })

  // The old state: one value as large as the quota.
  const { replica } = node
  node.etcd.member.store.apply(putOf(Buffer.from('k'), new Uint8Array(100_000)))

  // The repair is in progress, and the member cannot catch up.
  vi.spyOn(replica, 'status', 'get').mockReturnValue({ ...replica.status, repairing: true })
  replica.machine.hasCaughtUp = false
  replica.failure = new Unknown('no answer in time', { code: 'timeout' })
})
afterEach(async () => {
  client.close()
  await node.stop()
})

test('a member under repair raises no alarm, neither for a write nor by itself', async () => {
  const submit = vi.spyOn(node.replica, 'submit')

  expect(await client.call('KV/Put', { key: btoa('k') })).toMatchObject({ error: { code: grpcCodes.unavailable } })
  node.etcd.space.tick()

  expect(submit).not.toHaveBeenCalled()
})

test('a member under repair sends no snapshot, which could predate authentication', async () => {
  // This metadata asks for the member's own state, without a read through the leader.
  const stream = client.stream('Maintenance/Snapshot', { 'synod-serializable': 'true' })

  stream.send({})
  expect(await stream.next()).toMatchObject({ code: grpcCodes.unavailable })
})
