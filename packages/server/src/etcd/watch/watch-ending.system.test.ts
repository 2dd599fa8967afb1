import { expect, onTestFinished, test } from 'vitest'
import { Ended, EtcdClient } from '../../../test/fixtures/etcd-client.ts'
import { createRequest, nextResponse, openWatchStream, putRequest } from '../../../test/fixtures/etcd/watch-streams.ts'
import { grpcCodes } from '../../../test/fixtures/grpc-codes.ts'
import { RealNode } from '../../../test/fixtures/real-node.ts'
import { startedNode } from '../../../test/fixtures/started-node.ts'

// A client learns why its watch cannot continue: its revision is compacted, the member has no leader, or the member is
// stopping. With the `hasleader` metadata, a client asks that its stream end when there is no leader.

test('a client that reconnects after a restart and a compaction learns which watches are too old', async () => {
  const node = await new RealNode().start()
  onTestFinished(async () => node.stop())
  const before = new EtcdClient(node.port)
  // These puts have the revisions 2 to 21.
  for (let i = 0; i < 20; i++) await before.call('KV/Put', putRequest('a'))
  before.close()

  await node.restart()
  const client = new EtcdClient(node.port)
  onTestFinished(() => client.close())
  await client.call('KV/Compact', { revision: 10 })

  const stream = client.stream('Watch/Watch')
  stream.send(createRequest('a', { startRevision: 5 }))
  expect(await stream.next()).toMatchObject({ created: true })
  expect(await stream.next()).toMatchObject({ canceled: true, compactRevision: '10' })

  const newestRevision = 21
  for (const startRevision of [10, 11]) {
    stream.send(createRequest('a', { startRevision }))
    expect(await stream.next()).toMatchObject({ created: true })
    const { events } = await nextResponse(stream)
    expect(events).toHaveLength(newestRevision - startRevision + 1)
  }
  stream.cancel()
})

test('without a leader, only the streams that require one end', async () => {
  const node = await startedNode({ electionTimeout: 50, heartbeatInterval: 10 })
  const { stream } = openWatchStream(node, { hasleader: 'true' })
  const { stream: notRequiring } = openWatchStream(node)

  for (const each of [stream, notRequiring]) {
    each.send(createRequest('a'))
    expect(await each.next()).toMatchObject({ created: true })
  }

  node.replica.leader = undefined
  expect(await stream.next()).toEqual(new Ended(grpcCodes.unavailable, 'etcdserver: no leader'))
  // The store still has the other stream's watch.
  expect(node.etcd.watches.watches.count).toBe(1)

  // The other stream still works. A progress response has the watch ID -1.
  node.replica.leader = node.replica.self
  notRequiring.send({ progressRequest: {} })
  expect(await notRequiring.next()).toMatchObject({ watchId: '-1' })
})

test('a stopping member ends its watches, so that clients move to another', async () => {
  const node = await startedNode()
  const { stream } = openWatchStream(node)
  stream.send(createRequest('a'))
  await stream.next()

  node.etcd.watches.stop()
  expect(await stream.next()).toEqual(new Ended(grpcCodes.unavailable, 'etcdserver: server stopped'))

  const { stream: late } = openWatchStream(node)
  expect(await late.next()).toEqual(new Ended(grpcCodes.unavailable, 'etcdserver: server stopped'))
})
