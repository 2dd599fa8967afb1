import { getEventListeners } from 'node:events'
import { Readable } from 'node:stream'
import { setTimeout as sleep } from 'node:timers/promises'
import { connect, replicate } from 'synod'
import { expect, test } from 'vitest'
import { machine, withLedger } from '../fixtures/ledger.ts'

// Goal: a stream ends when its reader leaves, although no further item arrives. Method: streams that wait for an
// item, in simulated time.
// `withLedger('a', …)` simulates member a of a ledger, whose command `add` emits its entry as an event.

const noMembers = ''
const done = { done: true, value: undefined }

/**
 * Reads until the stream has nothing more for now. Returns the call of `next` that is left waiting, inside an object so
 * that `await` does not wait for it.
 */
async function readUntilQuiet(stream: AsyncIterator<unknown>): Promise<{ waiting: Promise<unknown> }> {
  for (;;) {
    const waiting = stream.next()
    if ((await Promise.race([waiting, sleep(1000, 'quiet')])) === 'quiet') return { waiting }
  }
}

test.each(['return', 'throw'] as const)('%s() ends a stream that waits for an item', async (method) => {
  await withLedger(noMembers, async () => {
    const clients = { listen: 'localhost:8000' }
    const member = await replicate({ node: 'a', members: { a: 'localhost:7000' }, data: 'data', machine, clients })
    const client = connect<typeof machine>([clients.listen])
    // Nothing listens at this address, so this client waits forever.
    const unconnected = connect<typeof machine>(['localhost:9'], { timeout: Infinity })
    const { signal } = new AbortController()
    const streams = [
      member.subscribe({ signal }),
      member.changes({ signal }),
      member.events({ signal }),
      member.events({ signal, all: true }),
      client.subscribe({ signal }),
      unconnected.subscribe({ signal }),
    ]

    for (const stream of streams) {
      const { waiting } = await readUntilQuiet(stream)
      // `throw()` may reject with the value that it is given, which counts as an end too.
      const ending = stream[method]?.(undefined).catch(() => done)

      const outcome = await Promise.race([Promise.all([waiting, ending]), sleep(1000, 'still open')])

      expect(outcome).toEqual([done, done])
    }
    // The streams have also released the signal.
    expect(getEventListeners(signal, 'abort')).toEqual([])
  })
})

test('destroyed streams do not count toward the limit of subscriptions', async () => {
  await withLedger('a', async () => {
    const client = connect<typeof machine>(['a:8000'])
    // More streams than one client may have open at once.
    for (let visitor = 0; visitor < 260; visitor++) {
      const stream = Readable.from(client.subscribe()).on('error', () => undefined)
      stream.resume()
      await sleep(20)
      stream.destroy()
    }

    const next = client.subscribe().next()
    await sleep(100)
    await client.commands.add('hello')

    expect((await next).value.event).toBe('hello')
  })
})
