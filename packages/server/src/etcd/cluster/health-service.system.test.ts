import { expect, onTestFinished, test } from 'vitest'
import { EtcdClient } from '../../../test/fixtures/etcd-client.ts'
import { startedNode } from '../../../test/fixtures/started-node.ts'

test('Watch reports each change once and ends when the member stops, and List has the whole server', async () => {
  const node = await startedNode({ electionTimeout: 50, heartbeatInterval: 10 })
  const client = new EtcdClient(node.port)
  onTestFinished(() => client.close())
  const { leader } = node.etcd
  leader.stop()
  leader.start()
  onTestFinished(() => leader.stop())
  expect(await client.call('Health/List', {})).toMatchObject({ statuses: [{ value: { status: 'SERVING' } }] })
  expect(await client.codeOf('/grpc.health.v1.Health/Watch', Uint8Array.of(0x0a, 5))).toBe(13)
  const [whole, other] = [client.stream('Health/Watch'), client.stream('Health/Watch')]
  whole.send({})
  whole.closeSend()
  other.send({ service: 'other' })
  expect([await whole.next(), await other.next()]).toEqual([{ status: 'SERVING' }, { status: 'SERVICE_UNKNOWN' }])
  other.cancel()
  await expect.poll(() => leader.watchers.size, { timeout: 20_000 }).toBe(1)
  node.replica.problem = 'the disk does not respond'
  expect(await whole.next()).toEqual({ status: 'NOT_SERVING' })
  leader.stop()
  expect(await whole.next()).toMatchObject({ code: 14 })
})
