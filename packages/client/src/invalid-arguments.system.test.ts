import { expect, test } from 'vitest'
import { startedNode } from '../../server/test/fixtures/started-node.ts'
import { connectForTest } from '../test/fixtures/client/connect-for-test.ts'
import { connect } from './api/index.ts'

// A JavaScript caller may pass arguments of any type, which `as never` imitates here. The client must reject them with
// a clear message. Most are caught before a request is sent, so nothing needs to listen on `localhost:1`.

test('an invalid endpoint throws immediately', () => {
  for (const wrong of ['', 'localhost', 'localhost:99999', 'ftp://localhost:2379', 'http://a:1/b'])
    expect(() => connect(wrong), wrong).toThrow('is not a valid endpoint: expected host:port or https://host:port')
  expect(() => connect([])).toThrow('at least one endpoint is required')
})

test('invalid arguments of connect are rejected, not misinterpreted', () => {
  for (const timeout of [-1, Number.NaN, '5s' as never])
    expect(() => connect('localhost:1', { timeout })).toThrow(
      'connect: `timeout` must be a number greater than 0, but got ',
    )
  expect(() => connect(undefined as never)).toThrow('endpoints must be a "host:port" string')
})

test('invalid arguments of lock are rejected, not misinterpreted', async () => {
  const kv = connectForTest('localhost:1')

  for (const ttl of [0, '10s' as never])
    await expect(kv.lock('a', { ttl })).rejects.toThrow('client.lock: `ttl` must be a number greater than 0')
  await expect(kv.lock(undefined as never)).rejects.toThrow('the name must be a string')
})

test('a misspelled transaction is rejected, not misinterpreted', async () => {
  const kv = connectForTest('localhost:1')
  const misspelled = { key: 'a', versoin: 1 } as never
  const greatest = { key: 'a', version: 1, is: 'greatest' } as never

  await expect(kv.transaction({ if: [misspelled] })).rejects.toThrow('invalid transaction condition: { key: ')
  await expect(kv.transaction({ when: [], do: [] } as never)).rejects.toThrow('a transaction has no option `when`')
  await expect(kv.transaction({ if: [greatest] })).rejects.toThrow('invalid transaction condition')
  await expect(kv.transaction({ do: [{ putt: 'a' } as never] })).rejects.toThrow('invalid transaction operation')
})

test('a value that is neither a string nor bytes is rejected', async () => {
  const kv = connectForTest((await startedNode()).url)

  await expect(kv.put('a', 5 as never)).rejects.toThrow('a key or value must be a string or a Uint8Array, but got 5')
})
