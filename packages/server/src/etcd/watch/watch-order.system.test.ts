import { expect, test } from 'vitest'
import { putOf } from 'synod/internal/store'
import { noBytes } from 'synod/internal/wire'
import type { EtcdStream } from '../../../test/fixtures/etcd-client.ts'
import { createRequest, nextResponse, openWatchStream, putRequest } from '../../../test/fixtures/etcd/watch-streams.ts'
import { startedNode } from '../../../test/fixtures/started-node.ts'

// The order of the responses on a watch stream: a watch is confirmed before its events, a progress response follows all
// events up to its revision, and no old change is reported as new. A new store has revision 1.

test('watches are created in the order of the requests, and each before its events', async () => {
  const node = await startedNode()
  const { client, stream } = openWatchStream(node)
  for (let i = 0; i < 5; i++) await client.call('KV/Put', putRequest('a', `${i}`))

  // Every other watch starts in the past, and gets one more response with the five events.
  for (let i = 0; i < 50; i++) stream.send(createRequest('a', { startRevision: i % 2 === 0 ? 1 : 0 }))

  const created: number[] = []
  for (let received = 0; received < 50 + 25; received++) {
    const response = await nextResponse(stream)
    const { watchId = '0', events = [] } = response
    if (response.created === true) {
      expect(events).toHaveLength(0)
      created.push(Number(watchId))
    } else {
      expect(events).toHaveLength(5)
      expect(created).toContain(Number(watchId))
    }
  }

  expect(created).toEqual(Array.from({ length: 50 }, (_, i) => i))
})

/** A progress response belongs to no watch. */
const progressId = '-1'

/** Asks for progress, and reads up to the response. Returns its revision, and those of the events before it. */
async function requestProgress(stream: EtcdStream): Promise<{ revision: number; eventRevisions: number[] }> {
  stream.send({ progressRequest: {} })

  const eventRevisions: number[] = []
  for (;;) {
    const { watchId, header, events = [] } = await nextResponse(stream)
    for (const { kv } of events) eventRevisions.push(Number(kv.modRevision))
    if (watchId === progressId) return { revision: Number(header.revision), eventRevisions }
  }
}

test('pitfall G6: progress is never reported early, and is reported during writes', async () => {
  const node = await startedNode()
  const { client, stream } = openWatchStream(node)

  // 50 watches on the keys 0 to 11, of which only 0 to 7 get writes. A watch starts now (0), at one of the first
  // revisions, or at a future one.
  const startRevisions = [0, 1, 2, 0, 40]
  for (let i = 0; i < 50; i++) {
    const startRevision = startRevisions[i % startRevisions.length]
    stream.send(createRequest(`${i % 12}`, { startRevision }))
  }

  let isWriting = true
  const writing = (async () => {
    for (let i = 0; i < 300; i++) await client.call('KV/Put', putRequest(`${i % 8}`))
    isWriting = false
  })()

  // Keep asking for progress. No event may follow a progress response that covers its revision.
  let progress = 0
  let answers = 0
  while (isWriting || answers === 0) {
    const { revision, eventRevisions } = await requestProgress(stream)
    for (const eventRevision of eventRevisions) expect(eventRevision).toBeGreaterThan(progress)
    progress = revision
    answers++
  }

  await writing
  expect(answers).toBeGreaterThan(1)

  // After the writes, progress has the newest revision: 1 for the empty store, and one for each put.
  const fresh = client.stream('Watch/Watch')
  fresh.send(createRequest('quiet'))
  fresh.send({ progressRequest: {} })
  expect(await fresh.next()).toMatchObject({ created: true })
  expect(await fresh.next()).toMatchObject({ watchId: progressId, header: { revision: '301' } })
})

test('pitfall G6: entries replayed after a start are not reported as new events', async () => {
  const node = await startedNode()
  const { client, stream } = openWatchStream(node)

  // The member is still replaying its log, so a new watch first waits for a read. Three old puts are replayed before
  // that read completes.
  node.replica.machine.hasCaughtUp = false
  const { machine } = node.replica
  const read = machine.read.bind(machine)
  machine.read = (context) => {
    for (let i = 0; i < 3; i++) machine.store.apply(putOf(Buffer.from('a'), noBytes))
    read(context)
  }

  stream.send(createRequest('a'))
  // The watch begins after the three puts, which have the revisions 2 to 4.
  expect(await stream.next()).toMatchObject({ created: true, header: { revision: '4' } })

  machine.read = read
  await client.call('KV/Put', putRequest('a', 'new'))
  expect(await stream.next()).toMatchObject({ events: [{ kv: { value: btoa('new') } }] })
})
