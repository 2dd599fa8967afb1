import { connect } from 'synod'
import { expect, test } from 'vitest'
import { rejected } from '../fixtures/ledger.ts'
import { addressesOf, connectAs } from '../fixtures/signed-journal.ts'
import { withJournal, type journal } from '../fixtures/signed-journal.ts'

// Goal: the calls of a client with `signing`, which travel in signed batches, work with correct PBFT members. Method:
// `withJournal('abcd', …)` simulates members a to d, and `connectAs` gives a client with that name's key.
//
// The command `append` adds a trimmed text and returns its index. Only Alice and Bob may call it, and it throws for
// "bad". The command `reflect` returns its input, and the query `text` a string of the given length.

test('the members check each call of a batch by itself', async () => {
  await withJournal('abcd', async () => {
    const client = connectAs('alice')
    // The casts allow calls that the machine's type forbids.
    const commands = client.commands as Record<string, (input?: unknown) => Promise<unknown>>
    const queries = client.queries as Record<string, (input?: unknown) => Promise<unknown>>
    const rich = new Map([[1n, new Date(0)]])

    // Calls that are made at the same time share a batch.
    const calls = [
      { call: commands['append']?.('  trimmed  '), expected: 0 },
      { call: commands['reflect']?.(rich), expected: rich },
      {
        call: commands['append']?.(7),
        expected: {
          name: 'Rejected',
          detail: { code: 'invalid', issues: [{ message: 'expected a string', path: [] }] },
        },
      },
      {
        call: commands['append']?.('bad'),
        expected: { ...rejected('thrown'), cause: { name: 'RangeError', message: 'a bad entry' } },
      },
      // `purge` and `secret` are internal. `lookUp` and `find` have an asynchronous schema.
      { call: commands['purge']?.(), expected: rejected('undeclared') },
      { call: commands['missing']?.(), expected: rejected('undeclared') },
      {
        call: commands['lookUp']?.(1),
        expected: { ...rejected('malformed'), message: expect.stringContaining('use a synchronous schema') },
      },
      { call: queries['secret']?.(), expected: rejected('undeclared') },
      { call: queries['find']?.(1), expected: rejected('malformed') },
      // This query returns `Math.random()`, so the members do not agree on its result.
      {
        call: queries['random']?.(),
        expected: { ...rejected('malformed'), message: expect.stringContaining('different results') },
      },
    ]
    const responses = await Promise.all(calls.map(async ({ call }) => call?.catch((error: unknown) => error)))

    expect(responses).toMatchObject(calls.map(({ expected }) => expected))
    expect(await client.queries.all()).toEqual([{ text: 'trimmed', author: 'alice' }])
  })
})

test('a command without a signature is rejected if it reads the signer', async () => {
  await withJournal('abcd', async () => {
    const { commands } = connect<typeof journal>(addressesOf('a'))

    expect(await commands.reflect(1)).toBe(1)
    await expect(commands.append('unsigned')).rejects.toThrow('it is not signed')
  })
})

test('a subscription resumes after a position, and is refused after a wrong one', async () => {
  await withJournal('abcd', async () => {
    const client = connectAs('alice')
    const events = client.subscribe()
    await Promise.all([client.commands.append('one'), client.commands.append('two')])
    const { value: first } = await events.next()

    expect(await client.subscribe({ after: first.position }).next()).toMatchObject({ value: { event: 'two' } })

    const wrongChecksum = '0000000000000001-00000000'
    const beyondLastEvent = '0000000000000009-00000000'
    const malformed = 'two\nlines'
    for (const after of [wrongChecksum, beyondLastEvent, malformed])
      await expect(client.subscribe({ after }).next()).rejects.toMatchObject(rejected('position-unknown'))
  })
})

test('long inputs and results arrive, and those beyond the limits are refused', async () => {
  await withJournal('abcd', async () => {
    const { commands, queries } = connectAs('alice')
    const long = 'é'.repeat(300_000)

    // Compare with ===, so that a failure does not print both strings.
    const reflected = await commands.reflect(long)
    expect(reflected === long).toBe(true)

    // The limit for an input is 12 MiB, and each of these characters takes two bytes.
    await expect(commands.reflect('é'.repeat(7 * 2 ** 20))).rejects.toMatchObject(rejected('too-large'))

    // A batch's results are cut off after 1 MiB, so the client has to send the third query again.
    const texts = await Promise.all([1, 2, 3].map(async () => queries.text(600_000)))
    expect(texts.map(({ length }) => length)).toEqual([600_000, 600_000, 600_000])
  })
})
