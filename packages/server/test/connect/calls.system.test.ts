import { connect } from 'synod'
import { connectAdmin } from 'synod/internal/replicate/admin'
import { expect, test } from 'vitest'
import { rejected, withLedger, type machine } from '../fixtures/ledger.ts'

// Goal: which calls a `connect()` client may make, and how their inputs, options and results are treated. Method:
// `withLedger('a', …)` simulates member a of a ledger. Its command `add` appends an entry and returns its index, and
// the query `echo` returns its input.

test('a client can call only what the machine declares for clients', async () => {
  await withLedger('a', async () => {
    const { commands, queries } = connect<typeof machine>(['a:8000'])

    // `purge` is an internal command, and `constructor` is only a property that every object inherits.
    // @ts-expect-error -- it is internal
    await expect(commands.purge()).rejects.toMatchObject(rejected('undeclared'))
    await expect(queries.constructor()).rejects.toMatchObject(rejected('undeclared'))
  })
})

test('a call with an unknown option is refused', async () => {
  await withLedger('a', async () => {
    const { commands } = connect<typeof machine>(['a:8000'])

    // @ts-expect-error -- the option is called `key`, and ignoring this one would leave the command unprotected
    await expect(commands.add('', { idempotencyKey: 'k' })).rejects.toThrow(TypeError)
  })
})

test('without TLS, a client on another host may not administer a member', async () => {
  await withLedger('a', async () => {
    const admin = await connectAdmin('a:8000')

    await expect(admin.call('status')).rejects.toMatchObject(rejected('denied'))
  })
})

test('an input is refused if its schema rejects it, or turns it into a value that cannot be stored', async () => {
  await withLedger('a', async () => {
    const { commands } = connect<typeof machine>(['a:8000'])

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

    expect(await queries.echo(value)).toEqual(value)
    expect(await queries.echo()).toBeUndefined()
    expect(await queries.echo(null)).toBeNull()
  })
})

test('a command that two clients send with the same key is applied once', async () => {
  await withLedger('a', async () => {
    const first = connect<typeof machine>(['a:8000'])
    expect(await first.commands.add('once', { key: 'k' })).toBe(0)

    const second = connect<typeof machine>(['a:8000'])
    expect(await second.commands.add('once', { key: 'k' })).toBe(0)
  })
})
