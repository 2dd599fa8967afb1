import { connect as connectSocket } from 'node:net'
import { text } from 'node:stream/consumers'
import { setTimeout as sleep } from 'node:timers/promises'
import { connect } from 'synod'
import { connectAdmin } from 'synod/internal/replicate/admin'
import { expect, test } from 'vitest'
import { rejected, withLedger, type machine } from '../fixtures/ledger.ts'

// Goal: a member refuses client input that is undeclared, malformed or too large. Method: one simulated member of a
// ledger, called through `connect()` and with raw lines of the client protocol.
// `withLedger('a', …)` starts member a, which serves clients on port 8000. Its command `add` appends an entry, emits it
// as an event and returns its index. The query `echo` returns its input, and `text(n)` a string of n characters.

// Two valid messages of the client protocol: the greeting, and the command `add('raw')`.
const hello = '{"type":"hello","version":1,"client":"raw"}\n'
const add = '{"type":"command","id":1,"name":"add","sequence":1,"lowest":1,"since":0}\t"raw"\n'

/** Returns all that the member sends until it closes the connection. */
async function exchange(input: string): Promise<string> {
  const socket = connectSocket(8000, 'a')
  socket.write(input)
  return text(socket)
}

test('a client can call only what the machine declares for clients', async () => {
  await withLedger('a', async () => {
    const { commands, queries } = connect<typeof machine>(['a:8000'])

    // `purge` is an internal command, and `constructor` is only a property that every object inherits.
    // @ts-expect-error -- it is internal
    await expect(commands.purge()).rejects.toMatchObject(rejected('undeclared'))
    await expect(queries.constructor()).rejects.toMatchObject(rejected('undeclared'))
    // @ts-expect-error -- a misspelled key would not protect the command
    await expect(commands.add('', { idempotencyKey: 'k' })).rejects.toThrow(TypeError)

    // Without TLS, only a client on the member's own machine may administer it.
    await expect((await connectAdmin('a:8000')).call('status')).rejects.toMatchObject(rejected('denied'))

    // The command `visit` has a schema that turns its input into a `URL` object. The schema refuses the first input. It
    // accepts the second, but a `URL` cannot be stored in the log.
    await expect(commands.visit('no URL')).rejects.toMatchObject({
      detail: { code: 'invalid', issues: [{ path: [] }] },
    })
    await expect(commands.visit('http://a')).rejects.toMatchObject(rejected('malformed'))
  })
})

test('a query returns rich values, undefined and null unchanged', async () => {
  await withLedger('a', async () => {
    const { queries } = connect<typeof machine>(['a:8000'])
    const value = new Map([['\t\n🙂\uD800', [new Uint8Array([10]), 1n]]])

    const echoes = await Promise.all([queries.echo(value), queries.echo(), queries.echo(null)])

    expect(echoes).toEqual([value, undefined, null])
  })
})

test('a command that two clients send with the same key is applied once', async () => {
  await withLedger('a', async () => {
    const { commands } = connect<typeof machine>(['a:8000'])

    expect(await commands.add('once', { key: 'k' })).toBe(0)
    expect(await connect<typeof machine>(['a:8000']).commands.add('once', { key: 'k' })).toBe(0)
  })
})

test('an HTTP request or a malformed message ends its connection, and applies nothing', async () => {
  await withLedger('a', async () => {
    // Each key is a part of the error that the member must send.
    const inputsByReason = {
      'does not speak': `POST / HTTP/1.1\r\nContent-Type: text/plain\r\n\r\n${hello}${add}`,
      'must be a hello': add,
      'protocol version 2': hello.replace('1', '2') + add,
      // A command's `sequence` must be less than 4,096 above its `lowest`.
      'invalid fields': hello + add.replace('"sequence":1', '"sequence":5000'),
      'invalid JSON': `${hello}{\n${add}`,
      'too long': '{'.repeat(70_000),
    }

    for (const [reason, input] of Object.entries(inputsByReason)) expect(await exchange(input)).toContain(reason)

    expect(await connect<typeof machine>(['a:8000']).queries.all()).toEqual([])
  })
})

test('sizes and calls in flight are bounded', async () => {
  await withLedger('a', async () => {
    // The member closes a connection that stays silent.
    expect(await exchange('')).toBe('')

    const { commands, queries } = connect<typeof machine>(['a:8000'])

    // A result and an input of 21 MiB both exceed the limit of 20 MiB.
    await expect(queries.text(21 * 2 ** 20)).rejects.toMatchObject(rejected('too-large'))
    await expect(commands.add('x'.repeat(21 * 2 ** 20))).rejects.toMatchObject(rejected('too-large'))

    // The client keeps at most 1,024 calls in flight. The others wait, and are applied in order.
    const results = await Promise.all(Array.from({ length: 5000 }, async () => commands.add('')))
    expect(results).toEqual([...results.keys()])
  })
})

test('a subscriber that does not read holds up nothing else, and misses no event', async () => {
  await withLedger('a', async () => {
    const client = connect<typeof machine>(['a:8000'])
    const events = client.subscribe()
    await client.commands.add('first')
    const { position } = (await events.next()).value

    // Emit 30 events of 100,000 characters, while `events` is not read.
    for (let i = 0; i < 30; i++) await client.commands.add(`${i}`.padEnd(100_000))

    // A raw subscriber acknowledges nothing, so the member stops after 1 MiB, which the eleventh event exceeds.
    const unread = await exchange(`${hello}{"type":"subscribe","id":1,"after":"${position}"}\n`)
    expect(unread.match(/"item"/g)).toHaveLength(11)

    // Even after a long pause, the first subscriber gets all events.
    await sleep(20_000)
    for (let i = 0; i < 30; i++) expect(Number((await events.next()).value.event)).toBe(i)

    // A subscription fails at an unknown position, and ends when its client is closed.
    await expect(client.subscribe({ after: 'nowhere' }).next()).rejects.toMatchObject(rejected('position-unknown'))
    const last = events.next()
    await client.close()
    expect((await last).done).toBe(true)
  })
})
