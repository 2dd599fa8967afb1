import { setTimeout as sleep } from 'node:timers/promises'
import { replicate, reply } from 'synod'
import { expect, test } from 'vitest'
import { today } from 'synod/internal/runtime'
import { copyVolume, members, names, noMembers, restartFromCopies } from '../fixtures/connect/volume-copies.ts'
import { withLedger } from '../fixtures/ledger.ts'

// An _effect_ is work outside the cluster that a command asks for, such as sending a mail. Each has an ID, by which its
// receiver discards duplicates. A cluster that is restored from old copies of its disks forgets its latest effects. It
// must not use their IDs again, or the receiver would discard new effects.

test('after a recovery, new effects do not get the IDs of lost ones', async () => {
  // Each command has one effect: a mail to send.
  const mailer = { initial: () => 0, apply: (count: number, mail: string) => reply(count + 1, null, [mail]) }
  // The first mail that was sent under each effect ID. A mail that got a used ID would be missing here.
  const mails = new Map<number, string>()
  // For each running member, the function that proposes a mail there.
  const senders = new Map<string, (mail: string) => Promise<unknown>>()
  const perform = (mail: string, { id }: { id: number }): void => {
    if (!mails.has(id)) mails.set(id, mail)
  }

  /** Runs a member, and starts it again whenever it stops. */
  const superviseMailer = async (node: string): Promise<void> => {
    // `members` has the addresses of a, b and c. `acceptRevertedMajority` lets them continue from old copies.
    const options = { node, members, data: 'data', insecure: true, create: today(), acceptRevertedMajority: true }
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

  // With `noMembers`, this only provides an empty simulated world.
  await withLedger(noMembers, async (world) => {
    for (const name of names) void world.process(name, async () => superviseMailer(name))

    // Copy each member's disk after a different mail. The mail "lost" comes later, so no copy knows of its ID.
    const restoreCopies: (() => void)[] = []
    for (const name of names) {
      await send(name)
      restoreCopies.push(copyVolume(world, name))
    }
    await send('lost')

    restartFromCopies(world, restoreCopies)
    await send('new')
  })

  expect([...mails.values()]).toEqual(['a', 'b', 'c', 'lost', 'new'])
})
