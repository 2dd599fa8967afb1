import { setTimeout as sleep } from 'node:timers/promises'
import { connect } from 'synod'
import { expect, test } from 'vitest'
import { hello, sendRaw } from '../fixtures/connect/raw-client.ts'
import { rejected, withLedger, type machine } from '../fixtures/ledger.ts'

// Goal: a client's subscription is complete however slowly it is read, and ends cleanly. Method: `withLedger('a', …)`
// simulates member a of a ledger, whose command `add` emits its entry as an event. `sendRaw` sends it lines of the
// client protocol, and returns all that it sends back until it closes the connection.

test('a subscriber that does not read holds up nothing else, and misses no event', async () => {
  await withLedger('a', async () => {
    const client = connect<typeof machine>(['a:8000'])
    const events = client.subscribe()
    await client.commands.add('first')
    const { position } = (await events.next()).value

    // Emit 30 events of 100,000 characters, while `events` is not read.
    for (let i = 0; i < 30; i++) await client.commands.add(`${i}`.padEnd(100_000))

    // A raw subscriber acknowledges nothing, so the member stops after 1 MiB, which the eleventh event exceeds.
    const sent = await sendRaw(`${hello}{"type":"subscribe","id":1,"after":"${position}"}\n`)
    expect(sent.match(/"item"/g)).toHaveLength(11)

    // Even after a long pause, the first subscriber gets all events.
    await sleep(20_000)
    for (let i = 0; i < 30; i++) {
      const { event } = (await events.next()).value
      expect(Number(event)).toBe(i)
    }
  })
})

test('a subscription fails at an unknown position', async () => {
  await withLedger('a', async () => {
    const events = connect<typeof machine>(['a:8000']).subscribe({ after: 'nowhere' })

    await expect(events.next()).rejects.toMatchObject(rejected('position-unknown'))
  })
})

test('a subscription ends when its client is closed', async () => {
  await withLedger('a', async () => {
    const client = connect<typeof machine>(['a:8000'])
    const events = client.subscribe()
    await client.commands.add('first')
    await events.next()

    const waiting = events.next()
    await client.close()

    expect((await waiting).done).toBe(true)
  })
})
