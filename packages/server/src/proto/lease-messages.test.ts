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

// As in messages.test.ts, the reference reads what these codecs write, and vice versa.

function written(write: (out: ProtoWriter) => void): Uint8Array {
  const out = new ProtoWriter()
  write(out.reset())
  return out.finish().slice()
}

const anId = fc.oneof(fc.constant(0n), fc.bigInt({ min: -(2n ** 63n), max: 2n ** 63n - 1n }))
const keys = fc.array(fc.uint8Array({ maxLength: 30 }), { maxLength: 3 })

test('LeaseTimeToLive matches the reference', () => {
  fc.assert(
    fc.property(
      anId,
      fc.boolean(),
      fc.integer({ min: -1 }),
      fc.maxSafeNat(),
      keys,
      (id, wanted, ttl, granted, held) => {
        const request = encode('LeaseTimeToLiveRequest', { ID: String(id), keys: wanted })
        expect(readTimeToLive(new ProtoReader(request))).toEqual({ id, keys: wanted })
        const answer = written((out) => writeTimeToLive(out, id, ttl, granted, held))
        expect(decode('LeaseTimeToLiveResponse', answer)).toMatchObject({
          ID: String(id),
          TTL: String(ttl),
          grantedTTL: String(granted),
          keys: held.map((key) => Buffer.from(key).toString('base64')),
        })
      },
    ),
  )
})

test('LeaseLeases keeps the order of its IDs', () => {
  fc.assert(
    fc.property(fc.array(anId, { maxLength: 4 }), (ids) => {
      const list = written((out) => writeLeases(out, ids))
      expect(decode('LeaseLeasesResponse', list)).toMatchObject({ leases: ids.map((id) => ({ ID: String(id) })) })
    }),
  )
})

test('LeaseKeepAlive matches the reference', () => {
  fc.assert(
    fc.property(anId, fc.maxSafeNat(), (id, ttl) => {
      const answer = written((out) => writeKeepAlive(out, id, ttl))
      expect(decode('LeaseKeepAliveResponse', answer)).toMatchObject({ ID: String(id), TTL: String(ttl) })
    }),
  )
})
