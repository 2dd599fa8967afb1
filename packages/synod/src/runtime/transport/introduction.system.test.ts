import { setTimeout as sleep } from 'node:timers/promises'
import * as fc from 'fast-check'
import { afterEach, expect, test } from 'vitest'
import { Malformed, simpleMembership } from '../../core/index.ts'
import { writeContact } from '../../member/index.ts'
import { askForIntroduction, encodeIntroduction, isQuestion, readIntroduction } from './introduction.ts'
import { cleanUp, dial, start } from '../../../test/fixtures/transport/transport-fixture.ts'

// A joining member asks a running one for an "introduction": the cluster's ID, engine, commit index (`decided`) and
// membership. `start('a')` starts a transport over real sockets, whose `recorder` stands in for the running member.

afterEach(cleanUp)

const contactAt = (port: number): string => writeContact({ peerUrls: [`http://127.0.0.1:${port}`] })
const utf8 = (value: string): Uint8Array => new TextEncoder().encode(value)

const timeoutMs = 1000

test('a joining member is told the membership, unless the peer is still starting', async () => {
  const a = await start('a')
  const address = { host: '127.0.0.1', port: a.port, secure: false }

  // The member has no introduction to give yet.
  await expect(askForIntroduction(address, timeoutMs)).rejects.toThrow('still starting')

  const membership = simpleMembership(['a'], { a: contactAt(a.port) })
  const introduction = { cluster: '0123456789abcdef', protocol: 'raft', decided: 7, membership }
  a.recorder.introduction = introduction
  expect(await askForIntroduction(address, timeoutMs)).toEqual(introduction)

  // A process that only asks does not count as a member, and causes no warning.
  expect(a.recorder.greetings).toEqual([])
  expect(a.warnings).toEqual([])
})

test('asking fails if nothing listens at the address', async () => {
  const nobody = { host: '127.0.0.1', port: 1, secure: false }

  await expect(askForIntroduction(nobody, timeoutMs)).rejects.toThrow('ECONNREFUSED')
})

test('a request that arrives one byte at a time is answered, and causes no warning', async () => {
  const a = await start('a')
  const slow = await dial(a.port)
  const responses: unknown[] = []
  slow.on('data', (bytes) => responses.push(bytes))
  // A request is "SYNQ", followed by the version in four bytes.
  const request = [...utf8('SYNQ'), 2, 0, 0, 0]

  // The pauses let the transport read each byte separately.
  for (const byte of request) {
    slow.write(Uint8Array.of(byte))
    await sleep(10)
  }

  expect(a.warnings).toEqual([])
  await expect.poll(() => responses).not.toEqual([])
})

const sample = {
  cluster: '0123456789abcdef',
  protocol: 'multi-paxos',
  decided: 7,
  membership: simpleMembership(['a', 'b'], { a: contactAt(1) }),
}

test('an introduction survives a round trip, and is not read until it is complete', () => {
  const bytes = encodeIntroduction(sample)

  for (let length = 0; length < bytes.length; length++)
    expect(readIntroduction(bytes.subarray(0, length))).toBeUndefined()
  expect(readIntroduction(bytes)).toEqual({ said: sample })
})

test.each([1, 3])('an introduction in version %i is refused', (version) => {
  const bytes = encodeIntroduction(sample).slice()
  const versionOffset = 4
  const littleEndian = true
  new DataView(bytes.buffer).setUint32(versionOffset, version, littleEndian)

  expect(() => readIntroduction(bytes)).toThrow(`responds in version ${version}, but this release supports version 2`)
})

test('random bytes are neither an introduction nor a request for one', () => {
  fc.assert(
    fc.property(fc.uint8Array({ minLength: 4 }), (other) => {
      expect(() => readIntroduction(other)).toThrow(Malformed)
      expect(isQuestion(other)).toBe(false)
    }),
  )
})
