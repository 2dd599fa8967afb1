import { expect, test } from 'vitest'
import { present, type NodeId } from '../../src/core/index.ts'
import { DirectoryAdmission, Participant } from '../../src/participant/index.ts'
import { defaultPaxosOptions, Paxos, paxosCodec, type Durable, type Message } from '../../src/protocols/paxos/index.ts'
import { jsonCommand, World } from '../../src/simulator/index.ts'

// Goal: a participant's first start can be interrupted at any point, and a missing file is reported. Method: three
// Paxos participants, assembled as in production, on virtual disks.
//
// A `Participant` runs one protocol on a disk and a network. Its admission keeps the files `identity` and `peers`,
// which identify its own disk and those of its peers. `world.kill` ends a process, and `world.powerCut` also loses
// unsynced writes.

type Simulated = Participant<Paxos, Message, Durable>

const nodes = ['a', 'b', 'c']
const contacts = Object.fromEntries(nodes.map((id) => [id, '']))

/** The world of the current run. Each test assigns a new one. */
let world: World<Simulated>

function newWorld(): World<Simulated> {
  return new World<Simulated>({
    seed: 1,
    nodes,
    member: (id, ports, diskId) =>
      new Participant<Paxos, Message, Durable>({
        id,
        ports,
        contacts,
        admission: new DirectoryAdmission({
          ports,
          contacts,
          role: 'member',
          isOpen: () => false,
          identity: { cluster: 'participants', self: id, diskId, protocol: paxosCodec.protocol },
          failed: (error) => ports.halt({ code: 'disk', message: error.message }),
        }),
        make: (env) => new Paxos(env, nodes, defaultPaxosOptions),
        codec: paxosCodec,
        observer: {},
        segmentBytes: 64 * 1024,
        alive: livenessOf(id),
      }),
  })
}

/**
 * Returns a function that tells whether the node's current process is still alive. The power may fail just as a sync
 * completes.
 */
function livenessOf(id: NodeId): () => boolean {
  const node = world.node(id)
  const { life } = node
  return () => node.lives(life)
}

function phases(): (string | undefined)[] {
  return nodes.map((id) => world.node(id).member?.phase)
}

/**
 * Starts all nodes, lets node a complete `skipped` disk operations, and calls `interrupt` at its next one. Returns
 * false if a's start was over before that, so that nothing was interrupted.
 */
function interruptFirstStart(skipped: number, interrupt: () => void): boolean {
  let operations = 0
  let isInterrupted = false
  world.onDisk = ({ id }) => {
    if (id !== 'a' || isInterrupted) return

    operations++
    if (operations <= skipped || phases()[0] === 'running') return

    isInterrupted = true
    interrupt()
  }

  for (const id of nodes) world.start(id)
  world.run(1000)
  return isInterrupted
}

test('after a power cut at any point of the first start, the next start succeeds', () => {
  // Each run cuts a's power one disk operation later, until its start is over before the cut.
  let cuts = 0
  for (let isCut = true; isCut; cuts++) {
    world = newWorld()
    isCut = interruptFirstStart(cuts, () => world.powerCut('a'))

    if (isCut) world.start('a')
    world.run(1000)

    expect(phases(), `cut ${cuts}`).toEqual(['running', 'running', 'running'])
  }
  expect(cuts).toBeGreaterThan(10)

  // The participants of the last run can reach a decision.
  world.act('a', () => world.node('a').member?.call((paxos) => paxos.propose(jsonCommand('red'))))
  world.run(1000)
  expect(nodes.map((id) => world.node(id).member?.protocol.state.chosen !== undefined)).toEqual([true, true, true])
})

test('a start syncs the directory before it relies on file names', () => {
  // A killed process may have created files whose names are not durable yet. Each run kills one operation later.
  let kills = 0
  for (; ; kills++) {
    world = newWorld()
    const isKilled = interruptFirstStart(kills, () => world.kill('a'))
    if (!isKilled) break

    const operations: string[] = []
    world.onDisk = ({ id }, operation) => {
      if (id === 'a') operations.push(operation)
    }
    world.start('a')
    world.run(1000, () => phases()[0] !== 'opening')

    expect(operations, `kill ${kills}`).toContain('sync-directory')
  }
  expect(kills).toBeGreaterThan(10)
})

test.each([
  ['identity', 'the directory has a journal but no "identity" file'],
  ['peers', 'the directory has no "peers" file'],
  ['journal', 'the directory has lost its journal'],
])('a directory without its %s is refused', (lost, message) => {
  world = newWorld()
  for (const id of nodes) world.start(id)
  world.run(1000)
  world.kill('a')

  const files = world.node('a').disk.files as Map<string, unknown>
  for (const name of files.keys()) if (name.startsWith(lost)) files.delete(name)

  world.start('a')
  world.run(1000)

  expect(present(world.node('a').halted, 'it has halted')).toMatchObject({
    code: 'corrupt',
    message: expect.stringContaining(`${message}. Do not restore the directory from a copy`),
  })
})

test.each(['identity', 'peers'])('a participant is not advised to restore a damaged %s file', (name) => {
  world = newWorld()
  for (const id of nodes) world.start(id)
  world.run(1000)
  world.kill('a')

  // Overwrite some bytes after the file's 16-byte header, so that its checksum fails. A virtual disk ignores the writes
  // of a dead process, so start one just for this.
  world.start('a')
  world.node('a').disk.write(name, 20, Uint8Array.of(1, 2, 3, 4))
  world.kill('a')

  world.start('a')
  world.run(1000)

  const { message } = present(world.node('a').halted, 'it has halted')
  expect(message).toContain(`the file ${name} is damaged (checksum mismatch). Do not restore the directory from a copy`)
  expect(message).not.toContain('restore it')
})
