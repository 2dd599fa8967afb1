import fc from 'fast-check'
import { expect, test } from 'vitest'
import type { HeaderList } from '../http2/hpack-decoder.ts'
import { Field } from '../http2/hpack-tables.ts'
import { HeadReader } from './request.ts'
import { Routes } from './routes.ts'

// Goal: parsing a header list does not depend on earlier lists, although `HeadReader` reuses its last result when only
// the timeout differs. Method: generate lists that often share field objects, as HPACK's tables do, and compare one
// reused reader with a new reader for each list.

const listBytesMax = 8192

const path = new Field(':path', '/test.Echo/Say')
const otherPath = new Field(':path', '/test.Echo/Nothing')
const method = new Field(':method', 'POST')
const get = new Field(':method', 'GET')
const scheme = new Field(':scheme', 'http')
const type = new Field('content-type', 'application/grpc')
const agent = new Field('user-agent', 'somebody')
const otherAgent = new Field('user-agent', 'somebody else')
/** HTTP/2 forbids this field. */
const upgrade = new Field('upgrade', 'websocket')

/** The first three values are valid, and the others are malformed. */
const timeout = fc
  .constantFrom('1S', '20m', '99999999n', '1 hour', '', '123456789S')
  .map((value) => new Field('grpc-timeout', value))
/** The weights favor one valid request, so that consecutive lists are often equal but for their timeouts. */
const lists = fc
  .record({
    methodField: fc.oneof({ weight: 5, arbitrary: fc.constant(method) }, fc.constant(get)),
    pathField: fc.oneof({ weight: 5, arbitrary: fc.constant(path) }, fc.constant(otherPath)),
    extras: fc.array(fc.oneof({ weight: 3, arbitrary: fc.constant(agent) }, fc.constantFrom(otherAgent, upgrade)), {
      maxLength: 1,
    }),
    timeouts: fc.array(timeout, { maxLength: 2 }),
    areTimeoutsFirst: fc.boolean(),
    tooLarge: fc.oneof({ weight: 5, arbitrary: fc.constant(false) }, fc.constant(true)),
  })
  .map(({ methodField, pathField, extras, timeouts, areTimeoutsFirst, tooLarge }): HeaderList<unknown> => {
    const rest = areTimeoutsFirst ? [...timeouts, ...extras] : [...extras, ...timeouts]
    return { fields: [methodField, scheme, pathField, type, ...rest], tooLarge, meaning: undefined }
  })

test('a header list parses the same after any other lists', () => {
  const routes = new Routes(new Map([['/test.Echo/Say', { unary: () => undefined }]]))
  const newReader = (): HeadReader => new HeadReader(listBytesMax, (requestPath) => routes.find(requestPath))

  fc.assert(
    fc.property(fc.array(lists, { maxLength: 12 }), (sequence) => {
      const reused = newReader()
      for (const list of sequence) expect(reused.read(list)).toEqual(newReader().read(list))
    }),
    // A result is reused only if two consecutive lists have the same field names. That is rare, so do many runs.
    { numRuns: 1000 },
  )
})
