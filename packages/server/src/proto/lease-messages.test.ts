import fc from 'fast-check'
import { expect, test } from 'vitest'
import { decode, encode } from '../../test/fixtures/reference.ts'
import { bytesWrittenBy } from '../../test/fixtures/proto/written-bytes.ts'
import { readTimeToLive, writeKeepAlive, writeLeases, writeTimeToLive, ProtoReader } from 'synod/internal/wire'

// Goal: the handwritten codecs for leases match the .proto files. Method: protobufjs, the reference implementation,
// reads what they write, and vice versa.

const anyId = fc.oneof(fc.constant(0n), fc.bigInt({ min: -(2n ** 63n), max: 2n ** 63n - 1n }))
/** The remaining seconds are -1 if the lease does not exist. */
const anyRemainingTtl = fc.integer({ min: -1 })
const anyGrantedTtl = fc.maxSafeNat()
const anyKeys = fc.array(fc.uint8Array({ maxLength: 30 }), { maxLength: 3 })

test('a LeaseTimeToLive request is read as the reference writes it', () => {
  fc.assert(
    fc.property(anyId, fc.boolean(), (id, wantsKeys) => {
      const request = encode('LeaseTimeToLiveRequest', { ID: String(id), keys: wantsKeys })
      expect(readTimeToLive(new ProtoReader(request))).toEqual({ id, keys: wantsKeys })
    }),
  )
})

test('a LeaseTimeToLive response is written as the reference reads it', () => {
  fc.assert(
    fc.property(anyId, anyRemainingTtl, anyGrantedTtl, anyKeys, (id, remainingTtl, grantedTtl, keys) => {
      const response = bytesWrittenBy((out) => writeTimeToLive(out, id, remainingTtl, grantedTtl, keys))
      expect(decode('LeaseTimeToLiveResponse', response)).toMatchObject({
        ID: String(id),
        TTL: String(remainingTtl),
        grantedTTL: String(grantedTtl),
        keys: keys.map((key) => Buffer.from(key).toString('base64')),
      })
    }),
  )
})

test('LeaseLeases keeps the order of its IDs', () => {
  fc.assert(
    fc.property(fc.array(anyId, { maxLength: 4 }), (ids) => {
      const list = bytesWrittenBy((out) => writeLeases(out, ids))
      expect(decode('LeaseLeasesResponse', list)).toMatchObject({ leases: ids.map((id) => ({ ID: String(id) })) })
    }),
  )
})

test('LeaseKeepAlive matches the reference', () => {
  fc.assert(
    fc.property(anyId, fc.maxSafeNat(), (id, ttl) => {
      const response = bytesWrittenBy((out) => writeKeepAlive(out, id, ttl))
      expect(decode('LeaseKeepAliveResponse', response)).toMatchObject({ ID: String(id), TTL: String(ttl) })
    }),
  )
})
