import { connect } from 'synod'
import { expect, test } from 'vitest'
import { hello, sendRaw } from '../fixtures/connect/raw-client.ts'
import { rejected, withLedger, type machine } from '../fixtures/ledger.ts'

// Goal: a member refuses client input that is malformed or too large, and a client bounds its calls in flight. Method:
// one simulated member of a ledger, called through `connect()` and with raw lines of the client protocol. Its command
// `add` appends an entry and returns its index, and the query `text(n)` returns a string of n characters.
//
// `withLedger('a', …)` runs a scenario with the single member a. `sendRaw` sends it a text on a new connection, and
// returns what the member has sent back when the connection ends. `hello` is the line with which a client must begin.

/** A valid line of the client protocol, for the command `add('raw')`. */
const add = '{"type":"command","id":1,"name":"add","sequence":1,"lowest":1,"since":0}\t"raw"\n'

test('an HTTP request or a malformed message ends its connection, and applies nothing', async () => {
  await withLedger('a', async () => {
    // Each key is a part of the error that the member must send.
    const inputsByReason = {
      'does not speak': `POST / HTTP/1.1\r\nContent-Type: text/plain\r\n\r\n${hello}${add}`,
      'must be a hello': add,
      'protocol version 2': hello.replace('"version":1', '"version":2') + add,
      // A command's number (`sequence`) must be less than 4,096 above that of the oldest unanswered one (`lowest`).
      'invalid fields': hello + add.replace('"sequence":1', '"sequence":5000'),
      'invalid JSON': `${hello}{\n${add}`,
      // The first line may have at most 64 KiB.
      'too long': '{'.repeat(70_000),
    }

    for (const [reason, input] of Object.entries(inputsByReason)) expect(await sendRaw(input)).toContain(reason)

    expect(await connect<typeof machine>(['a:8000']).queries.all()).toEqual([])
  })
})

test('a member closes a connection that stays silent', async () => {
  await withLedger('a', async () => {
    expect(await sendRaw('')).toBe('')
  })
})

test('a result or an input beyond 20 MiB is refused, and applies nothing', async () => {
  await withLedger('a', async () => {
    const { commands, queries } = connect<typeof machine>(['a:8000'])
    const tooLong = 21 * 2 ** 20

    await expect(queries.text(tooLong)).rejects.toMatchObject(rejected('too-large'))
    await expect(commands.add('x'.repeat(tooLong))).rejects.toMatchObject(rejected('too-large'))

    expect(await commands.add('first entry')).toBe(0)
  })
})

test('commands beyond the 1,024 that may be in flight wait, and are applied in order', async () => {
  await withLedger('a', async () => {
    const { commands } = connect<typeof machine>(['a:8000'])

    const indexes = await Promise.all(Array.from({ length: 5000 }, async () => commands.add('')))

    expect(indexes).toEqual([...indexes.keys()])
  })
})
