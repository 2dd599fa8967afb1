import fc from 'fast-check'
import { expect, test } from 'vitest'
import { decode, encode } from '../../test/fixtures/reference.ts'
import {
  readTimeToLive,
  writeKeepAlive,
  writeLeases,
  writeTimeToLive,
  ProtoReader,
  ProtoWriter,
} from 'synod/internal/wire'

// Goal: the handwritten codecs for leases match the .proto files. Method: protobufjs, the reference implementation,
// reads what they write, and vice versa.

function written(write: (out: ProtoWriter) => void): Uint8Array {
  const out = new ProtoWriter()
  write(out.reset())
  return out.finish().slice()
}

const anyId = fc.oneof(fc.constant(0n), fc.bigInt({ min: -(2n ** 63n), max: 2n ** 63n - 1n }))
/** The remaining seconds are -1 if the lease does not exist. */
const anyRemainingTtl = fc.integer({ min: -1 })
const anyGrantedTtl = fc.maxSafeNat()
const anyKeys = fc.array(fc.uint8Array({ maxLength: 30 }), { maxLength: 3 })

test('LeaseTimeToLive matches the reference', () => {
  fc.assert(
    fc.property(
      anyId,
      fc.boolean(),
      anyRemainingTtl,
      anyGrantedTtl,
      anyKeys,
      (id, wantsKeys, ttl, granted, attached) => {
        const request = encode('LeaseTimeToLiveRequest', { ID: String(id), keys: wantsKeys })
        expect(readTimeToLive(new ProtoReader(request))).toEqual({ id, keys: wantsKeys })

        const response = written((out) => writeTimeToLive(out, id, ttl, granted, attached))
        expect(decode('LeaseTimeToLiveResponse', response)).toMatchObject({
          ID: String(id),
          TTL: String(ttl),
          grantedTTL: String(granted),
          keys: attached.map((key) => Buffer.from(key).toString('base64')),
        })
      },
    ),
  )
})

test('LeaseLeases keeps the order of its IDs', () => {
  fc.assert(
    fc.property(fc.array(anyId, { maxLength: 4 }), (ids) => {
      const list = written((out) => writeLeases(out, ids))
      expect(decode('LeaseLeasesResponse', list)).toMatchObject({ leases: ids.map((id) => ({ ID: String(id) })) })
    }),
  )
})

test('LeaseKeepAlive matches the reference', () => {
  fc.assert(
    fc.property(anyId, fc.maxSafeNat(), (id, ttl) => {
      const response = written((out) => writeKeepAlive(out, id, ttl))
      expect(decode('LeaseKeepAliveResponse', response)).toMatchObject({ ID: String(id), TTL: String(ttl) })
    }),
  )
})
