import { expect, test } from 'vitest'
import { traced } from './trace.ts'
import { World } from './world.ts'
import type { SimulatedNode } from './simulated-node.ts'

// Checks when a simulated machine handles its events. Each event takes `turnTime` ms, and none is handled before
// `busyUntil`. `world.fired` counts each event that had to wait as one fault: `stall` if `stalled` is set, or else
// `slow`.

/** A world of one machine on which nothing happens by itself. */
function idleWorld(): World<SimulatedNode> {
  const member: SimulatedNode = {
    codec: { protocol: 'none' },
    diskId: undefined,
    options: { cluster: '' },
    open: () => undefined,
    alarm: () => undefined,
    flush: () => undefined,
    arrived: () => undefined,
    greeted: () => undefined,
    refused: () => undefined,
    connected: () => undefined,
    introduce: () => undefined,
  }
  const world = new World({ seed: 1, nodes: ['a'], member: () => member })
  world.start('a')
  return world
}

/** Schedules an event for each of these times. The result fills with each event's position and the time that it ran. */
function scheduleEvents(
  world: World<SimulatedNode>,
  times: readonly number[],
): (readonly [position: number, at: number])[] {
  const node = world.node('a')
  // `life` identifies the node's current process. The kind and the detail only label the event in the trace.
  const { life } = node
  const kind = traced.operation
  const detail = 0
  const happened: (readonly [number, number])[] = []
  times.forEach((at, position) =>
    world.schedule.at(at, () => world.enter(node, life, kind, detail, () => happened.push([position, world.now]))),
  )
  return happened
}

test('a slow node handles events one at a time, in order of arrival', () => {
  const world = idleWorld()
  world.node('a').turnTime = 10
  const happened = scheduleEvents(world, [1, 2, 3, 11, 40])

  world.run(100)

  expect(happened).toEqual([
    [0, 1],
    [1, 11],
    [2, 21],
    [3, 31],
    [4, 41],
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
    [0, 50],
    [1, 50],
    [2, 60],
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

  expect(happened).toEqual([[0, 30]])
})
