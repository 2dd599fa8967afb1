import { expect, test } from 'vitest'
import type { NodeId } from '../../src/core/index.ts'
import { jsonCommand, type World } from '../../src/simulator/index.ts'
import { newPaxosWorld, nodes, type PaxosParticipant } from '../fixtures/member/paxos-participants.ts'

// A `Participant` runs one protocol, here Paxos, on a disk and a network. Its first start can be interrupted at any
// disk operation. `kill` ends the process, and `powerCut` also loses its unsynced writes.

function phaseOf(world: World<PaxosParticipant>, id: NodeId): string | undefined {
  return world.node(id).member?.phase
}

/**
 * Starts all nodes, lets node a complete `skipped` disk operations, and inflicts `fault` at its next one. Returns
 * false if a's start was over before that, so that nothing was interrupted.
 */
function interruptFirstStart(world: World<PaxosParticipant>, skipped: number, fault: 'kill' | 'powerCut'): boolean {
  let operations = 0
  let isInterrupted = false
  world.onDisk = ({ id }) => {
    if (id !== 'a' || isInterrupted) return

    operations++
    if (operations <= skipped || phaseOf(world, 'a') === 'running') return

    isInterrupted = true
    world[fault]('a')
  }

  for (const id of nodes) world.start(id)
  world.run(1000)
  return isInterrupted
}

test('after a power cut at any point of the first start, the next start succeeds', () => {
  // Each run cuts a's power one disk operation later, until its start is over before the cut.
  let runs = 0
  let isCut: boolean
  let world: World<PaxosParticipant>
  do {
    world = newPaxosWorld()
    isCut = interruptFirstStart(world, runs, 'powerCut')

    if (isCut) world.start('a')
    world.run(1000)

    for (const id of nodes) expect(phaseOf(world, id), `${id} after cut ${runs}`).toBe('running')
    runs++
  } while (isCut)
  expect(runs).toBeGreaterThan(10)

  // The participants of the last run can reach a decision.
  world.act('a', () => world.node('a').member?.call((paxos) => paxos.propose(jsonCommand('red'))))
  world.run(1000)
  for (const id of nodes) expect(world.node(id).member?.protocol.state.chosen).toBeDefined()
})

test('a start syncs the directory before it relies on file names', () => {
  // A killed process may have created files whose names are not durable yet. Each run kills one operation later.
  let kills = 0
  for (; ; kills++) {
    const world = newPaxosWorld()
    const isKilled = interruptFirstStart(world, kills, 'kill')
    if (!isKilled) break

    const operations: string[] = []
    world.onDisk = ({ id }, operation) => {
      if (id === 'a') operations.push(operation)
    }
    world.start('a')
    world.run(1000, () => phaseOf(world, 'a') !== 'opening')

    expect(operations, `kill ${kills}`).toContain('sync-directory')
  }
  expect(kills).toBeGreaterThan(10)
})
