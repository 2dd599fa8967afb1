import { describe, expect, test } from 'vitest'
import { crc32 } from '../../core/index.ts'
import { Draws } from '../plan/draws.ts'
import type { FaultName } from '../plan/faults.ts'
import type { LinkImpairment } from './link-impairment.ts'
import { VirtualLink, type Deviation } from './virtual-link.ts'

// Checks what one direction of the simulated network does to frames (encoded messages), with and without faults.

const frame = Uint8Array.from({ length: 40 }, (_, i) => i)
const latency = { kind: 'uniform', min: 1, max: 9 } as const

interface Arrival {
  readonly number: number
  readonly at: number
  readonly damaged: boolean
}

/**
 * Sends `count` frames over a new link with the fault `impairment`, one per millisecond. `planned` fixes the fates of
 * single frames. Returns the frames that arrived, how often each fault took effect (`fired`), and the frames that were
 * lost, duplicated or corrupted (`deviations`).
 */
function send(count: number, impairment: LinkImpairment | undefined, planned: readonly Deviation[] = []) {
  const arrived: Arrival[] = []
  const fired = new Map<FaultName, number>()
  const deviations: Deviation[] = []
  let number = 0
  const link: VirtualLink = new VirtualLink('a', 'b', latency, new Draws(1), {
    arrives: (at, bytes) => arrived.push({ number, at, damaged: crc32(bytes) !== crc32(frame) }),
    faultOccurred: (fault, fate) => {
      fired.set(fault, (fired.get(fault) ?? 0) + 1)
      if (fate !== undefined) deviations.push({ link: link.name, frame: number, fate })
    },
  })
  if (impairment !== undefined) link.impair(impairment)
  for (const deviation of planned) link.planned.set(deviation.frame, deviation.fate)

  // A frame's number is also the time at which it is sent.
  for (; number < count; number++) link.send(number, frame.slice())
  return { arrived, fired, deviations, link }
}

function inOrder(arrived: readonly Arrival[]): boolean {
  return arrived.every(({ at }, i) => at >= (arrived[i - 1]?.at ?? 0))
}

describe('a link', () => {
  test('without faults delivers each frame once, and in order', () => {
    const { arrived, fired } = send(500, undefined)

    expect(arrived).toHaveLength(500)
    expect(inOrder(arrived)).toBe(true)
    expect(fired.size).toBe(0)
  })

  test('that is cut delivers nothing, and counts it', () => {
    const { arrived, fired } = send(10, { cut: true })

    expect(arrived).toHaveLength(0)
    expect(fired.get('partition')).toBe(10)
  })

  test('loses, duplicates and corrupts about the given fraction of frames, and corruption always breaks the checksum', () => {
    const { arrived, fired } = send(2000, { loss: 0.2, duplication: 0.1, corruption: 0.1 })

    // About a fifth of 2000.
    expect(fired.get('loss')).toBeGreaterThan(300)
    expect(fired.get('loss')).toBeLessThan(500)
    expect(arrived).toHaveLength(2000 - (fired.get('loss') ?? 0) + (fired.get('duplication') ?? 0))
    expect(arrived.filter(({ damaged }) => damaged)).toHaveLength(fired.get('corruption') ?? -1)
  })

  test('that reorders lets frames overtake each other', () => {
    expect(inOrder(send(100, { reordering: true }).arrived)).toBe(false)
  })

  test("uses a fault's latency, and its own again afterwards", () => {
    const slow: LinkImpairment = { latency: { kind: 'uniform', min: 1000, max: 1001 } }
    const { link, arrived, fired } = send(10, slow)

    expect(arrived.every(({ at }) => at >= 1000)).toBe(true)
    expect(fired.get('latency')).toBe(10)

    link.restore(slow)
    expect(link.latency()).toBeLessThan(9)
  })

  test('that two faults have cut stays cut until both end', () => {
    const { link } = send(0, undefined)
    const first: LinkImpairment = { cut: true }
    const second: LinkImpairment = { cut: true, loss: 1 }
    link.impair(first)
    link.impair(second)

    link.restore(first)
    expect(link.isCut).toBe(true)

    link.restore(second)
    expect(link.isCut).toBe(false)
  })

  test('replaying recorded deviations gives the same run as the random faults', () => {
    const random = send(1000, { loss: 0.05, duplication: 0.05, corruption: 0.05 })
    const replayed = send(1000, undefined, random.deviations)

    expect(replayed.arrived).toEqual(random.arrived)
  })
})
