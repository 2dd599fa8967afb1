import { expect, test } from 'vitest'
import { encodeBaton, firstBaton, peekBaton } from './baton.ts'

const place = { owner: 'a', key: 'k' }
const baton = encodeBaton({ ...firstBaton, place })

test.for([
  ['comes first', `{"baton":"${baton}","requests":[]}`],
  ['has white space around its colon', `{ "baton"\n: "${baton}" }`],
  ['follows texts that look like its key', `{"requests":["baton","baton" ,"a \\"baton"],"baton":"${baton}"}`],
] as const)('a baton is found without parsing the body if it %s', ([, body]) => {
  expect(peekBaton(Buffer.from(body)).place).toEqual(place)
})
