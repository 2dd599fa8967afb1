import { describe, expect, test } from 'vitest'
import { gossip, Gossip, startCluster } from '../../../test/fixtures/simulator/gossip.ts'

// Checks what a participant, which is a node of a user's protocol, recovers when it restarts.
//
// In the protocol `Gossip`, a client tells a node to `say` a word. The node persists the word, adds it to `spoken`, and
// broadcasts it, also to itself. A node decides when it has `heard` its first word. `world.run(n)` lets n ms pass.

describe('a restarted participant', () => {
  test('recovers every durable record, across many journal segments', () => {
    const { world, ask, stateOf, node } = startCluster(gossip())
    // About 240 kB, which fill several segments of 64 KiB.
    const words = Array.from({ length: 60 }, (_, i) => `${i} ${'x'.repeat(4000)}`)
    for (const word of words) {
      ask('a', { say: word })
      world.run(20)
    }

    world.powerCut('a')
    world.start('a')
    world.run(200)

    expect(world.node('a').disk.files.size).toBeGreaterThan(3)
    expect(node('a')?.incarnation).toBe(2)
    expect(stateOf('a').spoken).toEqual(words)
    // Its timer and its links work again, so it has heard its own last word repeated.
    expect(stateOf('a').heard).not.toEqual([])
  })

  test('halts if synced records are lost', () => {
    const { world, ask } = startCluster(gossip())
    for (const word of ['one', 'two', 'three']) {
      ask('a', { say: word })
      world.run(50)
    }

    world.kill('a')
    // This byte is in the first record, after the segment's header. The later records prove that it was synced.
    const inFirstRecord = 4096 + 60
    world.node('a').disk.corrupt('journal-0000000001', inFirstRecord)
    world.start('a')
    world.run(200)

    expect(world.node('a').halted).toMatchObject({ code: 'corrupt' })
  })

  test('reports no decision from the event in which it lost power', () => {
    const { world, ask, node } = startCluster(gossip())
    // The power fails as a's first sync completes. That sync releases a's message to itself, which would make it
    // decide.
    let synced = false
    world.onDisk = (machine, operation) => {
      if (machine.id !== 'a' || operation !== 'sync' || synced) return
      synced = true
      world.powerCut('a')
    }

    ask('a', { say: 'hello' })
    world.run(50)
    expect(synced).toBe(true)
    expect(node('a')?.decided).toEqual([])

    world.start('a')
    world.run(500)
    expect(node('a')?.state.spoken).toEqual(['hello'])
    expect(node('a')?.decided).toHaveLength(1)
  })

  test('stays down if its protocol is crash-stop', () => {
    const { world, ask, node } = startCluster(gossip(Gossip, { recovers: false }))

    world.kill('a')
    world.start('a')
    world.run(500)

    expect(node('a')?.incarnation).toBe(1)
    expect(ask('a', { say: 'hello' })).toBe('rejected')
  })
})
