import { expect, test, vi } from 'vitest'
import { withLoneName } from './lone-name-logger.ts'

/** Returns the arguments that the user's logger gets for a warning. */
function logged(message: string, fields?: object): unknown {
  const warn = vi.fn<(message: string, fields?: object) => void>()
  withLoneName({ debug: warn, info: warn, warn, error: warn }, () => 'a').warn(message, fields)
  return warn.mock.calls[0]
}

test('the ID of a member that began alone is replaced in the message and in the fields', () => {
  const line = logged('differs from that of _local, b: waiting for _local', { peer: '_local', term: 2 })

  expect(line).toEqual(['differs from that of a, b: waiting for a', { peer: 'a', term: 2 }])
})

test.each(['cannot open /data/_local', 'no such table "_local"', 'fts5_locale() and _local.db and _locale'])(
  'other text is left alone: %s',
  (message) => {
    expect(logged(message)).toEqual([message])
  },
)
