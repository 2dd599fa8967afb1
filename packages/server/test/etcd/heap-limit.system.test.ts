import { expect, onTestFinished, test } from 'vitest'
import type { Json } from '../conformance/transcript.ts'
import { freePorts } from '../fixtures/ports.ts'
import { EtcdClient } from '../fixtures/etcd-client.ts'
import { grpcCodes } from '../fixtures/grpc-codes.ts'
import { synod, temporaryFolder, type Running } from '../fixtures/processes.ts'

// Goal: a member can always restart with the data that it has accepted (etcd#14352, #6352). V8 aborts a process whose
// heap is full, and would do so at every restart. Method: a process with a small heap gets more keys than it could hold
// as objects, and is killed and restarted.

/** A key and a range end of one zero byte select all keys. */
const all = { key: btoa('\0'), rangeEnd: btoa('\0') }
/** The most operations that a transaction may have by default. */
const putsPerTxn = 128
/**
 * An empty member uses about half of this heap. The young generation is limited too, because by default it alone could
 * hold an object for each key.
 */
const smallHeap = '--max-old-space-size=28 --max-semi-space-size=2'

/** Starts a member's process, which serves clients on `port` and peers on the next one. */
async function start(folder: string, port: number): Promise<Running> {
  const urls = [
    `--listen-client-urls=http://127.0.0.1:${port}`,
    `--initial-advertise-peer-urls=http://127.0.0.1:${port + 1}`,
  ]
  const member = synod(['start', '--data-dir', folder, ...urls], { env: { NODE_OPTIONS: smallHeap } })
  onTestFinished(async () => member.kill())
  await member.said(/serves clients/)
  return member
}

/** Puts this many keys, with empty values. */
async function fill(client: EtcdClient, keys: number): Promise<void> {
  for (let from = 0; from < keys; from += putsPerTxn) {
    const success = Array.from({ length: putsPerTxn }, (_, i) => ({ requestPut: { key: btoa(`key ${from + i}`) } }))
    expect(await client.call('KV/Txn', { success })).not.toHaveProperty('error')
  }
}

test('many small keys fit into a small heap, also after a restart', async () => {
  using folder = temporaryFolder()
  const port = await freePorts(2)
  const member = await start(folder.path, port)
  await member.said(/capacity for \d\.\d GiB of data .*, and for [\d,]+ small keys in/)

  const client = new EtcdClient(port)
  onTestFinished(() => client.close())

  // The free heap has about 850 bytes for each key.
  const keys = putsPerTxn * 130
  await fill(client, keys)

  await member.kill()
  await start(folder.path, port)

  expect(await client.call('KV/Range', { ...all, countOnly: true })).toMatchObject({
    count: String(keys),
  })
})

// Goal: no response can crash a member. Method: more keys than the heap could hold as objects are read, watched and
// deleted.
test('a small heap is enough to sort, watch and delete all keys', async () => {
  using folder = temporaryFolder()
  const port = await freePorts(2)
  const member = await start(folder.path, port)
  const client = new EtcdClient(port)
  onTestFinished(() => client.close())

  // The free heap has about 270 bytes for each key, and a key-value pair as an object takes about 500.
  const keys = putsPerTxn * 400
  await fill(client, keys)

  // A sort is served with a limit, and refused without one.
  const sorted = { ...all, sortTarget: 'VALUE', sortOrder: 'DESCEND' }
  expect(await client.call('KV/Range', { ...sorted, limit: '1' })).toMatchObject({ count: String(keys), more: true })
  expect(await client.call('KV/Range', sorted)).toMatchObject({ error: { code: grpcCodes.resourceExhausted } })

  // Read all keys in a transaction, and through the JSON gateway.
  const txn = await client.call('KV/Txn', { success: [{ requestRange: { ...all, keysOnly: true } }] })
  const { responses } = txn as { responses: { responseRange: { kvs: Json[] } }[] }
  expect(responses[0]?.responseRange.kvs).toHaveLength(keys)

  const json = await fetch(`http://127.0.0.1:${port}/v3/kv/range`, { method: 'POST', body: JSON.stringify(all) })
  const { kvs } = (await json.json()) as { kvs: Json[] }
  expect(kvs).toHaveLength(keys)

  // Delete all keys. The response and the watch's events both include the previous values.
  const watch = client.stream('Watch/Watch')
  watch.send({ createRequest: { ...all, prevKv: true } })
  await watch.next()
  // The timeouts are long, because this process also decodes the watch's events, which is slow on a busy machine.
  const noMetadata = {}
  const deletion = await client.call('KV/DeleteRange', { ...all, prevKv: true }, noMetadata, 120_000)
  const { error, prevKvs } = deletion as { error?: Json; prevKvs?: Json[] }
  expect(error).toBeUndefined()
  expect(prevKvs).toHaveLength(keys)

  const { events } = (await watch.next(60_000)) as { events: Json[] }
  expect(events).toHaveLength(keys)

  await member.kill()
  await start(folder.path, port)
  // No key is left. The client omits a count of 0.
  expect(await client.call('KV/Range', { ...all, countOnly: true })).toEqual({ header: expect.anything() })
})
