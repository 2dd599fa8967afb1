import type { Bottleneck } from 'synod/internal/simulator'
import { expect, test } from 'vitest'
import { headingText } from './run-heading.ts'

// Goal: the heading that `synod simulate` prints for a run stays short. Method: plans with a bottleneck, a lasting
// slowness, on every disk and link. Two nodes have 3 bottlenecks, and five nodes have 15.

/** The heading of a run in which the disks and links of later nodes are slower by 1 ms each. */
function heading(nodes: readonly string[]): string {
  const bottlenecks: Bottleneck[] = []
  for (const [i, node] of nodes.entries()) {
    bottlenecks.push({ type: 'sync', node, time: i + 1 })
    for (const earlier of nodes.slice(0, i))
      bottlenecks.push({ type: 'link', between: [earlier, node], roundTrip: i, megabits: 100 })
  }

  const latency = { kind: 'uniform', min: 1, max: 1 } as const
  return headingText({ nodes, duration: 1000, seed: 1, latency, syncTime: latency, settings: null, bottlenecks })
}

test('a few bottlenecks are listed', () => {
  expect(heading(['a', 'b'])).toContain('a – b adds 1 ms to a round trip')
})

test('many bottlenecks are summarized as ranges', () => {
  // Skip the lines on the nodes and on the usual speeds, and the empty string after the last line break.
  const bottleneckLines = heading(['a', 'b', 'c', 'd', 'e']).split('\n').slice(2, -1)

  expect(bottleneckLines).toEqual([
    '  round trips take 1 to 4 ms longer on 10 links of 100 Mbit/s',
    '  syncs take 1 to 5 ms longer on 5 disks',
  ])
})
