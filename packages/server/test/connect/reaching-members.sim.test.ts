import { connect as connectSocket, createServer } from 'node:net'
import { setTimeout as sleep } from 'node:timers/promises'
import { connect } from 'synod'
import { expect, test } from 'vitest'
import { withLedger, type machine } from '../fixtures/ledger.ts'

// Goal: a `connect()` client reaches its cluster by any route that works, and explains why if there is none. Method:
// simulated members of a ledger, whose command `add` appends an entry and returns its index. `withLedger('abc', …)`
// starts members a, b and c, which listen for peers on port 7000 and for clients on 8000. `ledger.start('b', 'ab')`
// starts b as one of the members a and b.

const noMembers = ''

test('an idle client follows the replacement of the only member that it was given', async () => {
  await withLedger(noMembers, async (_, ledger) => {
    // `main` runs in a's process. Member a adds b, waits until the idle client can have learned of it, and then removes
    // itself.
    ledger.start('a', 'a', {
      main: async (a) => {
        await sleep(3000)
        await a.addMember('b', 'b:7000')
        await sleep(70_000)
        await a.removeMember('a')
      },
    })
    const { commands } = connect<typeof machine>(['a:8000'])
    await commands.add('one')

    // Member b starts a second after it was added, and the client stays idle until a has left.
    ledger.start('b', 'ab', { joinsAfter: 4000 })
    await sleep(90_000)

    expect(ledger.members.get('a')?.ready).toBe(false)
    expect(await commands.add('two')).toBe(1)
  })
})

test('a client works through a load balancer that hides the members', async () => {
  await withLedger('abc', async (world) => {
    // The balancer forwards each connection to the next member in turn.
    let connections = 0
    await world.process('balancer', async () => {
      createServer((toClient) => {
        const member = 'abc'[connections++ % 3]
        const toMember = connectSocket(8000, member)
        toClient.on('error', () => toMember.destroy())
        toMember.on('error', () => toClient.destroy())
        toClient.pipe(toMember).pipe(toClient)
      }).listen(80)
    })

    // The client, whose host is called `test`, can reach the members only through the balancer.
    for (const name of 'abc') world.inject('partition', name, { peer: 'test' })
    const { commands } = connect<typeof machine>(['balancer:80'], { timeout: 15_000 })

    for (const [index, name] of ['a', 'b', 'c'].entries()) {
      const resume = world.inject('pause', name)
      expect(await commands.add(name)).toBe(index)
      resume()
    }
  })
})

test('large values cross a slow link', async () => {
  const entry = 'x'.repeat(600_000)
  const work = async (): Promise<void> => {
    const { commands, queries } = connect<typeof machine>(['a:8000'])
    await commands.add(entry)
    expect(await queries.all()).toEqual([entry])
  }

  // At 0.25 Mbit/s, the entry takes about 20 seconds in each direction.
  await withLedger('a', async (world) => world.process('far', work), { latency: 600, bandwidth: 0.25 })
})

test('addresses of different clusters are refused', async () => {
  await withLedger('a', async (world, ledger) => {
    // Member b forms a cluster of its own.
    ledger.start('b', 'b')
    await sleep(500)

    const mixed = connect<typeof machine>(['a:8000', 'b:8000'])
    await expect(mixed.commands.add('')).rejects.toThrow('different clusters')

    // The refusal stands even when only one of the clusters is left.
    world.inject('crash', 'b')
    await expect(mixed.commands.add('')).rejects.toThrow('different clusters')
  })
})

test('a client that is told which cluster to expect refuses any other', async () => {
  await withLedger('a', async () => {
    const { commands } = connect<typeof machine>(['a:8000'], { cluster: 'other' })

    await expect(commands.add('')).rejects.toThrow(/a:8000: it belongs to cluster \w+, not to other/)
  })
})

test('a client that cannot connect gives the reason for each address', async () => {
  await withLedger('a', async () => {
    const peerAddress = 'a:7000'
    const unusedAddress = 'a:9'
    const { commands } = connect<typeof machine>([peerAddress, unusedAddress])

    // For the peer address, the error points to the option `clients.listen`.
    await expect(commands.add('')).rejects.toThrow(/^cannot connect.*a:7000: .*clients.listen.*a:9: .*ECONNREFUSED/)
  })
})
