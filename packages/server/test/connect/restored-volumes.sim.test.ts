import { setTimeout as sleep } from 'node:timers/promises'
import { connect, replicate } from 'synod'
import { expect, test } from 'vitest'
import { today } from 'synod/internal/runtime'
import type { World } from '../../src/simulation/world.ts'
import { copyVolume, members, names, noMembers, restartFromCopies } from '../fixtures/connect/volume-copies.ts'
import { addresses, machine, rejected, withLedger } from '../fixtures/ledger.ts'

// Goal: members of `replicate()` continue from restored volumes, and their clients notice. Method: simulated members of
// a ledger, whose command `add` appends an entry. Their disks are copied at different times, and later all put back.
// That loses acknowledged commands, so the members continue only with `acceptRevertedMajority`. They then _recover_:
// they go on from the newest copy. `withLedger(noMembers, …)` only provides the simulation, and starts no member.

/** Starts the member again whenever it stops by itself. */
async function supervise(node: string, acceptRevertedMajority: () => boolean | string): Promise<void> {
  const clients = { listen: '0.0.0.0:8000', insecure: true }
  const options = { node, members, machine, data: 'data', insecure: true, create: today(), clients }
  for (;;) {
    const member = await replicate({ ...options, acceptRevertedMajority: acceptRevertedMajority() })
    await member.closed
  }
}

const consents = [true, '2027-01-01']

test.each(consents)('with %j, a running client is denied, and a new one sees the newest copy', async (consent) => {
  const scenario = async (world: World): Promise<void> => {
    let isRestored = false
    for (const name of names) void world.process(name, async () => supervise(name, () => isRestored && consent))
    const running = connect<typeof machine>(addresses, { timeout: 60_000 })

    // Copy each member's volume at a different time, so that c's copy is the newest.
    const restoreCopies: (() => void)[] = []
    for (const name of names) {
      await running.commands.add(`before the copy of ${name}`)
      // Every 5 seconds, a member saves how far its peers' journals have come. Wait for that, so that a later copy
      // shows that the earlier ones are out of date.
      await sleep(6000)
      restoreCopies.push(copyVolume(world, name))
    }
    // This entry is acknowledged, but is in none of the copies.
    await running.commands.add('lost')

    isRestored = true
    restartFromCopies(world, restoreCopies)
    await sleep(1000)

    // The running client may rely on the lost entry, so it refuses to continue with the recovered cluster.
    await expect(running.commands.add('denied')).rejects.toMatchObject(rejected('denied'))
    const entries = await connect<typeof machine>(addresses).queries.all()
    expect(entries).toEqual(names.map((name) => `before the copy of ${name}`))
  }

  await withLedger(noMembers, scenario)
})

test.each(['false', 'true', '', 20_270_101, new Date(0)])('%j is neither a boolean nor a name', async (value) => {
  const options = { node: 'a', members, machine, data: 'data', acceptRevertedMajority: value as string }

  await expect(replicate(options)).rejects.toThrow('or a string with a name for the restore')
})

test.each(consents)('PBFT refuses acceptRevertedMajority: %j', async (acceptRevertedMajority) => {
  const options = { node: 'a', members, machine, data: 'data', engine: 'pbft', acceptRevertedMajority } as const

  await expect(replicate(options)).rejects.toThrow('acceptRevertedMajority: pbft cannot')
})
