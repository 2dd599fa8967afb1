import { expect, test } from 'vitest'
import { bytes } from '../../../test/fixtures/direct-calls.ts'
import { client, startWithWarnings } from '../../../test/fixtures/observe/warning-node.ts'

// The log names the client of a slow request or a failed login, and contains no secret. `calls` calls the routes of one
// node directly, from the address `client`. Its users are root and app, and `logIn` makes later calls as one of them.

// Values for --slow-request-threshold, in milliseconds.
const everythingIsSlow = 1e-9
const nothingIsSlow = 3_600_000

test('a slow request is logged with its client, user, method, keys and response size', async () => {
  const { calls, lines } = await startWithWarnings(everythingIsSlow)
  await calls.logIn('root')

  const put = await calls.call('/etcdserverpb.KV/Put', { key: bytes('app/a'), value: bytes('secret') })
  // A read of a single key is never timed, and so is not logged.
  await calls.call('/etcdserverpb.KV/Range', { key: bytes('app/a') })
  const range = await calls.call('/etcdserverpb.KV/Range', { key: bytes('app/'), rangeEnd: bytes('app0') })
  // The last request has a key that is not UTF-8, and its client gives up.
  const deletion = calls.call('/etcdserverpb.KV/DeleteRange', { key: Uint8Array.of(255), rangeEnd: bytes('\0') })
  calls.cancel()
  await deletion

  const common = { message: 'slow request', ms: expect.any(Number), client, user: 'root' }
  expect(lines).toEqual([
    { ...common, method: 'KV/Put', key: 'app/a', responseBytes: put.length },
    { ...common, method: 'KV/Range', key: 'app/', rangeEnd: 'app0', responseBytes: range.length },
    {
      ...common,
      method: 'KV/DeleteRange',
      keyBase64: '/w==',
      rangeEnd: '\0',
      why: 'the call was canceled, or its connection was closed',
    },
  ])
})

test('a slow request that is malformed is still refused as such', async () => {
  const { calls, lines } = await startWithWarnings(everythingIsSlow)
  await calls.logIn('root')

  // The field announces nine bytes, but has none.
  expect(await calls.raw('/etcdserverpb.KV/Txn', Uint8Array.of(0x12, 9))).toContain('error unmarshalling')
  expect(lines).toMatchObject([{ method: 'KV/Txn', malformed: true }])
})

test.each([
  { name: 'app', fields: { user: 'app', why: 'wrong password' } },
  { name: 'a misplaced password', fields: { why: 'unknown user' } },
])('a failed login as $name is logged without the password', async ({ name, fields }) => {
  const { calls, lines } = await startWithWarnings(nothingIsSlow)
  await calls.logIn('root')
  // Neither the successful login nor this fast request is logged.
  await calls.call('/etcdserverpb.KV/Put', { key: bytes('fast') })
  await calls.logIn(name, 'guess')

  expect(lines).toEqual([{ message: 'failed login', client, ...fields }])
})
