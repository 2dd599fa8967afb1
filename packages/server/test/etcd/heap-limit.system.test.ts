import { expect, onTestFinished, test } from 'vitest'
import { freePorts } from '../fixtures/ports.ts'
import { EtcdClient } from '../fixtures/etcd-client.ts'
import { grpcCodes } from '../fixtures/grpc-codes.ts'
import { synod, temporaryFolder } from '../fixtures/processes.ts'

// Goal: a member can always restart with the data that it has accepted (etcd#14352, #6352). V8 aborts a process whose
// heap is full, and would do so at every restart. Method: a process with a small heap gets more keys than it could hold
// as objects, and is killed and restarted.

const base64 = (text: string): string => Buffer.from(text).toString('base64')

async function start(folder: string, port: number, heapMebibytes: number): Promise<ReturnType<typeof synod>> {
  const urls = [
    `--listen-client-urls=http://127.0.0.1:${port}`,
    `--initial-advertise-peer-urls=http://127.0.0.1:${port + 1}`,
  ]
  const member = synod(['start', '--data-dir', folder, ...urls], {
    env: { NODE_OPTIONS: `--max-old-space-size=${heapMebibytes}` },
  })
  onTestFinished(async () => member.kill())
  await member.said(/serves clients/)
  return member
}

async function fill(client: EtcdClient, keys: number): Promise<void> {
  for (let from = 0; from < keys; from += 128) {
    const success = Array.from({ length: 128 }, (_, i) => ({ requestPut: { key: base64(`key ${from + i}`) } }))
    expect(await client.call('KV/Txn', { success })).not.toHaveProperty('error')
  }
}

test('many small keys fit into a small heap, also after a restart', { timeout: 120_000 }, async () => {
  using folder = temporaryFolder()
  const port = await freePorts(2)
  const member = await start(folder.path, port, 80)
  await member.said(/capacity for \d\.\d GiB of data .*, and for [\d,]+ small keys in/)

  const client = new EtcdClient(port)
  onTestFinished(() => client.close())

  const keys = 128 * 600
  await fill(client, keys)

  await member.kill()
  await start(folder.path, port, 80)

  expect(await client.call('KV/Range', { key: 'AA==', rangeEnd: 'AA==', countOnly: true })).toMatchObject({
    count: String(keys),
  })
})

// Goal: no response can crash a member. Method: more keys than the heap could hold as objects are read, watched and
// deleted.
test('a small heap is enough to sort, watch and delete all keys', async () => {
  using folder = temporaryFolder()
  const port = await freePorts(2)
  const member = await start(folder.path, port, 64)
  const client = new EtcdClient(port)
  onTestFinished(() => client.close())

  const keys = 128 * 1600
  await fill(client, keys)

  // A sort is served with a limit, and refused without one.
  const all = { key: 'AA==', rangeEnd: 'AA==' }
  const sorted = { ...all, sortTarget: 'VALUE', sortOrder: 'DESCEND' }
  expect(await client.call('KV/Range', { ...sorted, limit: '1' })).toMatchObject({ count: String(keys), more: true })
  expect(await client.call('KV/Range', sorted)).toMatchObject({ error: { code: grpcCodes.resourceExhausted } })

  const txn = Object(await client.call('KV/Txn', { success: [{ requestRange: { ...all, keysOnly: true } }] }))
  expect(txn.responses[0].responseRange.kvs).toHaveLength(keys)

  const json = await fetch(`http://127.0.0.1:${port}/v3/kv/range`, { method: 'POST', body: JSON.stringify(all) })
  expect(Object(await json.json()).kvs).toHaveLength(keys)

  const watch = client.stream('Watch/Watch')
  watch.send({ createRequest: { ...all, prevKv: true } })
  await watch.next()
  // This process also decodes the watch's events meanwhile, which takes long on a busy machine.
  const deletion = Object(await client.call('KV/DeleteRange', { ...all, prevKv: true }, {}, 120_000))
  expect([deletion.error, deletion.prevKvs?.length]).toEqual([undefined, keys])
  expect(Object(await watch.next(60_000)).events).toHaveLength(keys)

  await member.kill()
  await start(folder.path, port, 64)
  expect(await client.call('KV/Range', { ...all, countOnly: true })).toEqual({ header: expect.anything() })
})
