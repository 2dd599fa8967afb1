import { expect, test } from 'vitest'
import { idleProcess } from '../../test/fixtures/simulator/idle-world.ts'
import { traced } from './trace.ts'
import { World } from './world.ts'
import type { SimulatedNode } from './simulated-node.ts'

// Checks when a simulated machine handles its events. Each event takes `turnTime` ms, and none is handled before
// `busyUntil`. `world.fired` counts each event that had to wait as one fault: `stall` if `stalled` is set, or else
// `slow`.

/** A world of one machine on which nothing happens by itself. */
function idleWorld(): World<SimulatedNode> {
  const world = new World({ seed: 1, nodes: ['a'], member: () => idleProcess })
  world.start('a')
  return world
}

interface HandledEvent {
  readonly arrivedAt: number
  readonly handledAt: number
}

/** Lets an event arrive at each of these times. The result is a list that fills as the events are handled. */
function scheduleEvents(world: World<SimulatedNode>, times: readonly number[]): HandledEvent[] {
  const node = world.node('a')
  // `life` identifies the node's current process. The kind and the detail only label the event in the trace.
  const { life } = node
  const kind = traced.operation
  const detail = 0
  const happened: HandledEvent[] = []
  for (const arrivedAt of times) {
    const handle = (): void => void happened.push({ arrivedAt, handledAt: world.now })
    world.schedule.at(arrivedAt, () => world.enter(node, life, kind, detail, handle))
  }
  return happened
}

test('a slow node handles events one at a time, in order of arrival', () => {
  const world = idleWorld()
  world.node('a').turnTime = 10
  const happened = scheduleEvents(world, [1, 2, 3, 11, 40])

  world.run(100)

  expect(happened).toEqual([
    { arrivedAt: 1, handledAt: 1 },
    { arrivedAt: 2, handledAt: 11 },
    { arrivedAt: 3, handledAt: 21 },
    { arrivedAt: 11, handledAt: 31 },
    { arrivedAt: 40, handledAt: 41 },
  ])
  expect(world.fired.get('slow')).toBe(4)
})

test('a paused node handles queued events when it resumes, even if the pause was extended', () => {
  const world = idleWorld()
  const node = world.node('a')
  const happened = scheduleEvents(world, [1, 2, 60])

  // Pause the node until 30. At time 20, extend the pause to 50.
  node.stalled = true
  node.busyUntil = 30
  world.schedule.at(20, () => (node.busyUntil = 50))

  world.run(100)

  expect(happened).toEqual([
    { arrivedAt: 1, handledAt: 50 },
    { arrivedAt: 2, handledAt: 50 },
    { arrivedAt: 60, handledAt: 60 },
  ])
  expect(world.fired.get('stall')).toBe(2)
})

test('events queued at a killed node are dropped, even after a restart', () => {
  const world = idleWorld()
  world.node('a').busyUntil = 30
  const happened = scheduleEvents(world, [1, 2])
  world.run(10)

  world.kill('a')
  world.start('a')
  world.run(100)

  expect(happened).toEqual([])
})

test('events queued at a halted node do not block it after a restart', () => {
  const world = idleWorld()
  world.node('a').busyUntil = 30
  scheduleEvents(world, [1])
  world.run(10)

  // A node that has halted is restarted without a kill, so this start stands for that. The machine stays busy until 30.
  world.start('a')
  const happened = scheduleEvents(world, [12])
  world.run(100)

  expect(happened).toEqual([{ arrivedAt: 12, handledAt: 30 }])
})
