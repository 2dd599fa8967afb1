import { describe, expect, test } from 'vitest'
import { idleProcess, startIdleWorld } from '../../test/fixtures/simulator/idle-world.ts'
import type { World } from './world.ts'
import type { SimulatedNode } from './simulated-node.ts'

// A misdirected write lands in the wrong place on the disk. If it is a node's last write, a restart cannot detect the
// damage, and acknowledged data is lost silently. These tests check that no fault stops the node until a later write
// has revealed the damage. A fault begins `at` a time and lasts `for` a period, both in ms.

const segment = 'journal-0000000001'

/** Makes a's last write a misdirected one. A later write reveals it at `revealedAt`, unless that is `Infinity`. */
function misdirectLastWrite(world: World<SimulatedNode>, revealedAt: number): void {
  const { disk } = world.node('a')
  // The disk sets `unwitnessed` for as long as a misdirected write is undetectable. It names the file, and says whether
  // that has been synced since. The test sets the field by hand, because the nodes of an idle world write nothing.
  disk.unwitnessed = { name: segment, saved: false }
  if (revealedAt === Infinity) return
  world.schedule.at(revealedAt, () => {
    disk.unwitnessed = undefined
  })
}

// A node's `life` is 1 after its first start, and 3 after a crash and a restart.
test.each([
  { title: 'goes down after a later write reveals it', revealedAt: 60, life: 3 },
  { title: 'stays up if no write reveals it before the fault ends', revealedAt: Infinity, life: 1 },
])('a node with an undetectable misdirected write $title', ({ revealedAt, life }) => {
  const { world, injector } = startIdleWorld()
  misdirectLastWrite(world, revealedAt)

  injector.schedule({ type: 'crash', at: 10, for: 200, node: 'a' })
  world.run(500)

  // In both cases, the node's process is running at the end.
  expect(world.node('a').member).toBe(idleProcess)
  expect(world.node('a').life).toBe(life)
})

test('no sync fails while a misdirected write is undetectable, because that would also stop the process', () => {
  const { world, injector } = startIdleWorld()
  const { disk } = world.node('a')
  injector.schedule({ type: 'failingSync', at: 10, for: 200, node: 'a' })

  world.run(50)
  expect(disk.faults.failsSync?.(segment)).toBe(true)

  misdirectLastWrite(world, Infinity)
  expect(disk.faults.failsSync?.(segment)).toBe(false)
})

// `world.fired` counts the faults that took effect, by type.
describe.each([
  { type: 'crash', node: 'a' },
  // The power fails after 0 further disk operations, which is at once.
  { type: 'powerCut', node: 'a', operations: 0 },
  { type: 'wipe', node: 'a' },
  { type: 'blackout', except: [] },
] as const)('a postponed fault of type $type', (fault) => {
  test.each([
    { title: 'is not counted if the node never goes down', revealedAt: Infinity, goesDown: false },
    { title: 'is counted if the node goes down later', revealedAt: 60, goesDown: true },
  ])('$title', ({ revealedAt, goesDown }) => {
    const { world, injector } = startIdleWorld()
    misdirectLastWrite(world, revealedAt)

    injector.schedule({ ...fault, at: 10, for: 200 })
    world.run(500)

    expect(world.fired.get(fault.type) ?? 0).toBe(goesDown ? 1 : 0)
    const isWiped = world.node('a').disk.suffered.has('wipe')
    expect(isWiped).toBe(goesDown && fault.type === 'wipe')
  })
})
