import { setTimeout as sleep } from 'node:timers/promises'
import { connect, replicate, reply } from 'synod'
import { expect, test } from 'vitest'
import type { SimulatedWorld } from '../../src/simulation/simulated-world.ts'
import type { World } from '../../src/simulation/world.ts'
import { addresses, machine, rejected, withLedger } from '../fixtures/ledger.ts'

// Goal: members of `replicate()` continue from restored volumes, and their clients notice. Method: simulated machines,
// whose disks are copied at different times and later all put back. `withLedger` only provides the simulation.

const noMembers = ''
const members = { a: 'a:7000', b: 'b:7000', c: 'c:7000' }
const names = Object.keys(members)

/** Copies a member's volume. Returns the function that puts the copy back. */
function copyVolume(world: World, name: string): () => void {
  return (world as SimulatedWorld).machine(name).storage.copy()
}

/** Crashes all members, puts the copies of their volumes back, and restarts them. */
function restartFromCopies(world: World, restoreCopies: readonly (() => void)[]): void {
  const restarts = names.map((name) => world.inject('crash', name))
  for (const restore of restoreCopies) restore()
  for (const restart of restarts) restart()
}

/** Starts the member again whenever it stops by itself. */
async function supervise(node: string): Promise<void> {
  const clients = { listen: '0.0.0.0:8000', insecure: true }
  const options = { node, members, machine, data: 'data', insecure: true, clients, acceptRevertedMajority: true }
  for (;;) {
    const member = await replicate(options)
    await member.closed
  }
}

test('after a recovery, a running client is denied, and a new one sees the newest copy', async () => {
  const scenario = async (world: World): Promise<void> => {
    for (const name of names) void world.process(name, async () => supervise(name))
    const running = connect<typeof machine>(addresses, { timeout: 60_000 })

    // Copy each member's volume at a different time, so that c's copy is the newest.
    const restoreCopies: (() => void)[] = []
    for (const name of names) {
      await running.commands.add(`before the copy of ${name}`)
      await sleep(6000)
      restoreCopies.push(copyVolume(world, name))
    }
    await running.commands.add('lost')

    restartFromCopies(world, restoreCopies)
    await sleep(1000)

    await expect(running.commands.add('denied')).rejects.toMatchObject(rejected('denied'))
    const entries = await connect<typeof machine>(addresses).queries.all()
    expect(entries).toEqual(names.map((name) => `before the copy of ${name}`))
  }

  await withLedger(noMembers, scenario)
})

test('after a recovery, new effects do not get the IDs of lost ones', async () => {
  // Each command has one effect: a mail to send.
  const mailer = { initial: () => 0, apply: (count: number, mail: string) => reply(count + 1, null, [mail]) }
  // The first mail that was sent under each effect ID. A mail that got a used ID would be missing here.
  const mails = new Map<number, string>()
  const senders = new Map<string, (mail: string) => Promise<unknown>>()
  const perform = (mail: string, { id }: { id: number }): void => {
    if (!mails.has(id)) mails.set(id, mail)
  }

  const superviseMailer = async (node: string): Promise<void> => {
    const options = { node, members, data: 'data', insecure: true, acceptRevertedMajority: true }
    for (;;) {
      const member = await replicate({ ...options, machine: mailer, perform })
      senders.set(node, async (mail) => member.propose(mail))
      await member.closed
    }
  }
  /** Waits until the cluster has settled, proposes a mail at member c, and lets its effect be performed. */
  const send = async (mail: string): Promise<void> => {
    await sleep(15_000)
    await senders.get('c')?.(mail)
    await sleep(6000)
  }

  await withLedger(noMembers, async (world) => {
    for (const name of names) void world.process(name, async () => superviseMailer(name))

    const restoreCopies: (() => void)[] = []
    for (const name of names) {
      await send(name)
      restoreCopies.push(copyVolume(world, name))
    }
    await send('lost')

    restartFromCopies(world, restoreCopies)
    await send('new')
  })

  expect([...mails.values()]).toEqual([...names, 'lost', 'new'])
})

test('PBFT refuses acceptRevertedMajority', async () => {
  const options = { node: 'a', members, machine, data: 'data', engine: 'pbft', acceptRevertedMajority: true } as const

  await expect(replicate(options)).rejects.toThrow('acceptRevertedMajority: pbft cannot')
})
