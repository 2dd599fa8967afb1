import { setTimeout as sleep } from 'node:timers/promises'
import { replicate, reply } from 'synod'
import { expect, test } from 'vitest'
import { copyVolume, members, names, noMembers, restartFromCopies } from '../fixtures/connect/volume-copies.ts'
import { withLedger } from '../fixtures/ledger.ts'

// Goal: a cluster that continues from restored volumes never gives an effect the ID of an earlier one, which a receiver
// would discard as a duplicate. Method: simulated members a, b and c, whose disks are copied at different times, and
// later all put back. `withLedger` only provides the simulation.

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
