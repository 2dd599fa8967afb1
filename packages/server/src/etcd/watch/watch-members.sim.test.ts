import { expect, test } from 'vitest'
import { simulateMembers } from '../../../test/fixtures/simulated-cluster.ts'

// Goal: a client that moves its watch from member to member misses no event, and gets none twice. Method: three
// simulated members, numbered from 1, and one key that is set to 0, 1, 2 and so on.

const key = btoa('k')

type WatchResponse = { events?: { kv: { value: string; modRevision: string } }[] }

test('all members deliver the same events, and a watch resumes on another member', () =>
  simulateMembers(3, {}, async (cluster) => {
    const writes = 30
    // An empty store has revision 1.
    let lastRevision = 1
    const received: string[] = []

    const writing = (async () => {
      for (let i = 0; i < writes; i++) await cluster.ask(1, 'KV/Put', { key, value: btoa(`${i}`) })
    })()

    // During the writes, watch on each member in turn, for four responses each, from where the last one left off.
    for (let turn = 0; received.length < writes; turn++) {
      const stream = cluster.member((turn % 3) + 1).client.stream('Watch/Watch')
      stream.send({ createRequest: { key, startRevision: lastRevision + 1 } })
      for (let responses = 0; responses < 4 && received.length < writes; responses++) {
        // A stream's first response only confirms the watch, and has no events.
        const { events = [] } = (await stream.next()) as WatchResponse
        for (const { kv } of events) {
          received.push(Buffer.from(kv.value, 'base64').toString())
          lastRevision = Number(kv.modRevision)
        }
      }
      stream.cancel()
    }

    await writing
    expect(received).toEqual(Array.from({ length: writes }, (_, i) => `${i}`))
  }))
