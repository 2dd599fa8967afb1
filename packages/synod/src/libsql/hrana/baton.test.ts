import { expect, test } from 'vitest'
import { decodeBaton, encodeBaton, firstBaton, peekBaton } from './baton.ts'

const place = { owner: 'a', key: 'k' }
const baton = encodeBaton({ ...firstBaton, place })

test.for([
  ['comes first', `{"baton":"${baton}","requests":[]}`],
  ['has white space around its colon', `{ "baton"\n: "${baton}" }`],
  ['follows texts that look like its key', `{"requests":["baton","baton" ,"a \\"baton"],"baton":"${baton}"}`],
] as const)('a baton is found without parsing the body if it %s', ([, body]) => {
  expect(peekBaton(Buffer.from(body)).place).toEqual(place)
})

test('a setting loses its plus sign, because SQLite would take that for "off" inside quotes', () => {
  const settings = new Map([['query_only', 'PRAGMA query_only == +1']])

  const { session } = decodeBaton(encodeBaton({ ...firstBaton, session: { ...firstBaton.session, settings } }))

  expect(session.settings.get('query_only')).toBe("PRAGMA query_only = '1'")
})
