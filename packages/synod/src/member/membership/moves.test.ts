import { describe, expect, test, vi } from 'vitest'
import { noWatermark, simpleMembership, type Hello, type Provenance, type Watermark } from '../../core/index.ts'
import { writeContact } from './contact.ts'
import { Moves } from './moves.ts'

// Member a checks the handshakes of b, whose directory has had two runs.

const earlierRun = { epoch: 5, run: 55, position: 900 }
const currentRun = { epoch: 6, run: 66, position: 950 }
const moved: Provenance = {
  peerUrls: ['http://elsewhere:1'],
  isRepairing: false,
  settledEpoch: 4,
  runs: [earlierRun, currentRun],
}

/** Returns a's part, which has last seen this watermark of b, and runs at `ownUrl`. */
function movesOfA(seen: Partial<Watermark>, ownUrl = 'http://a:1') {
  const contactOf = (name: string): string => writeContact({ name, peerUrls: [`http://${name}:1`] })
  const membership = simpleMembership(['a', 'b'], { a: contactOf('a'), b: contactOf('b') })
  const addresses = { own: [ownUrl], configured: { b: ['http://configured:1'] } }
  const core = { options: { self: 'a', addresses }, status: { membership } }

  const haltAsOlderCopy = vi.fn<() => void>()
  const watermarks = { lastSeen: () => ({ diskId: 'disk of b', ...earlierRun, ...seen }), haltAsOlderCopy }
  return { moves: new Moves(core as never, watermarks as never), haltAsOlderCopy }
}

function refusalOf(provenance: Provenance | undefined, seen: Partial<Watermark>): string | undefined {
  const hello: Hello = { cluster: '', from: 'b', to: 'a', diskId: 'disk of b', protocol: '', contact: '', provenance }
  return movesOfA(seen).moves.check(hello)?.code
}

describe('at an unknown address', () => {
  test.each([
    ['has reached the watermark', {}, undefined],
    ['has never reported one', noWatermark, undefined],
    ['has reported more since it sent the handshake', { ...currentRun, position: 990 }, undefined],
    ['was copied during a run', { position: 901 }, 'older-copy'],
    ['was copied before a run', { epoch: 6, run: 77 }, 'older-copy'],
    ['no longer lists the run', { epoch: 4, run: 44 }, 'wrong-address'],
  ])('a member that %s', (_, seen, code) => {
    expect(refusalOf(moved, seen)).toBe(code)
  })

  test('a member under repair is refused even by a peer without a watermark', () => {
    expect(refusalOf({ ...moved, isRepairing: true }, noWatermark)).toBe('wrong-address')
  })
})

test.each(['http://b:1', 'https://b:1', 'http://configured:1'])('a member under repair is accepted at %s', (url) => {
  expect(refusalOf({ ...moved, peerUrls: [url], isRepairing: true }, {})).toBeUndefined()
})

test('a member under repair is refused by a lagging peer, if its own membership records another address', () => {
  const contact = writeContact({ name: 'added', peerUrls: ['http://added:1'] })
  const provenance = { ...moved, isRepairing: true }
  const hello: Hello = { cluster: '', from: 'added', to: 'a', diskId: 'its disk', protocol: '', contact, provenance }

  expect(movesOfA({}).moves.check(hello)?.code).toBe('wrong-address')
})

test('a member of an earlier release is accepted', () => {
  expect(refusalOf(undefined, { position: 901 })).toBeUndefined()
})

test('a member at its recorded address does not believe that it is an older copy', () => {
  const original = movesOfA({})
  const copy = movesOfA({}, 'http://elsewhere:1')

  for (const { moves } of [original, copy]) moves.refusedAsOlderCopy('b', 'why')

  expect(original.haltAsOlderCopy).not.toHaveBeenCalled()
  expect(copy.haltAsOlderCopy).toHaveBeenCalledOnce()
})
